package tier

import "testing"

func TestProof(t *testing.T) {
	type read struct {
		object string
		sight  Sight
		want   Standing
	}
	for name, reads := range map[string][]read{
		"the same store":             {{"a", Found, Asking}, {"a", Found, Asking}, {"b", Found, Shares}, {"c", Found, Shares}},
		"another store":              {{"a", Missing, Lacks}, {"a", Unread, Lacks}, {"b", Missing, Lacks}},
		"a copy":                     {{"a", Found, Asking}, {"b", Missing, Lacks}, {"b", Found, Asking}, {"c", Missing, Lacks}},
		"an outage before the proof": {{"a", Unread, Asking}, {"a", Unread, Asking}, {"b", Found, Shares}},
		"an outage after it":         {{"a", Found, Asking}, {"b", Found, Shares}, {"b", Unread, Shares}, {"c", Unread, Shares}},
		"only this broker fails":     {{"a", Unread, Asking}, {"b", Unread, Lacks}},
		"the mount goes":             {{"a", Found, Asking}, {"b", Found, Shares}, {"b", Missing, Asking}, {"b", Missing, Asking}, {"c", Missing, Lacks}},
	} {
		var p Proof
		for i, r := range reads {
			if p = p.Next(Identity{"store", r.object}, "here", r.sight); p.Standing != r.want {
				t.Errorf("%s: read %d gives %+v, want the standing %d", name, i, p, r.want)
			}
		}
	}
	proved := Proof{Standing: Shares, Store: "store", Address: "here"}
	for _, p := range []Proof{proved.Next(Identity{"other", "a"}, "here", Found), proved.Next(Identity{"store", "a"}, "there", Found)} {
		if p.Standing != Asking {
			t.Errorf("a proof holds for another identity or address: %+v", p)
		}
	}
}
