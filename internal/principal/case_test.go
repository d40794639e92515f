package principal

import "testing"

func TestCaseMappingIsJavas(t *testing.T) {
	for _, c := range []struct {
		to         Case
		name, want string // an empty `want` stands for an error
	}{
		{"L", "Adm\u0130n", "admi\u0307n"},
		{"U", "Strauß", "STRAUSS"},
		{"U", "\ufb01n", "FIN"},
		{"L", "ΝΙΚΟΣ ΣΑΣΣΟΣ,O=Σ", "νικος σασσος,o=σ"},
		{"L", "ΝΙΚΟΣ-ΠΑΠΑΣ", "νικοσ-παπας"},
		{"L", "ΑΣ1Α", ""},
		{"L", "a\xff", ""},
		{"", "A\xff", "A\xff"},
	} {
		got, _, err := Rule{Case: c.to}.Apply(c.name)
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%q/%s: got %q, %v; want %q", c.name, c.to, got, err, c.want)
		}
	}
}
