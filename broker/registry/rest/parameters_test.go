package rest

import "testing"

func TestParametersOfLists(t *testing.T) {
	m := newMemory()
	play(t, open(m), `
		POST /subjects/a/versions {<int>} -> ~"id":1
		POST /subjects/a/versions {<long>,"ruleSet":{"domainRules":[{"name":"r","type":"CEL"}]}} -> ~"id":2
		GET /schemas?ruleType=CEL -> ~[{"subject":"a","version":2
		GET /schemas?ruleType=ENCRYPT -> []
		GET /schemas?resourceType=topic -> []
		GET /schemas?associationType=key -> []
		GET /schemas?lifecycle=STRONG -> []
		GET /schemas?lifecycle=STRONG&lifecycle=NONE -> ~"id":1
		PUT /config/other {"alias":"a"} -> ~alias
		GET /schemas?subjectPrefix=o -> []
		GET /schemas?subjectPrefix=o&aliases=true -> ~<int>,"aliases":["other"]
		DELETE /subjects/a/versions/1 -> 1
		GET /subjects/a/versions?deletedAsNegative=true -> [-1,2]
		GET /subjects?limit=0&offset= -> ["a"]
		GET /subjects?limit=ten -> !400`)
	for _, hidden := range []string{"a", "other"} {
		play(t, withAccess(m, func(_ Action, subject string) bool { return subject != hidden }), `GET /schemas?subjectPrefix=o&aliases=true -> []`)
	}
}

func TestParametersOfWrites(t *testing.T) {
	m := newMemory()
	play(t, open(m), `
		POST /subjects/a/versions {<int>} -> ~"id":1
		POST /subjects/a/versions?format=logical {<long>} -> !42205
		POST /subjects/a/versions?force=true {<nothing>} -> !42201
		POST /subjects/a/versions {<string>,"Force":true} -> !40901
		POST /subjects/a/versions?force=true {<string>} -> ~"version":2
		PUT /mode/a {"mode":"READONLY"} -> ~READONLY
		PUT /mode/:.c:a {"mode":"READONLY"} -> ~READONLY
		POST /subjects/a/versions?force=true {<null>} -> !42205`)
	play(t, withAccess(m, func(a Action, subject string) bool { return a != Configure || subject == "" }), `
		POST /subjects/a/versions?force=true {<null>} -> !40301
		DELETE /mode?recursive=true -> !40301
		GET /mode/a -> ~READONLY`)
	play(t, open(m), `
		DELETE /mode?recursive=true -> {"mode":"READWRITE"}
		GET /mode/a -> !40409
		GET /mode/:.c:a -> ~READONLY
		DELETE /mode/:.c:?recursive=true -> {}
		GET /mode/:.c:a -> !40409`)
}

func TestFormats(t *testing.T) {
	m := newMemory()
	const proto = `import 'google/protobuf/descriptor.proto'; extend google.protobuf.FieldOptions { optional bool x = 5000; }` +
		` message M { optional int32 a = 1 [(x) = true, deprecated = true]; extensions 5 to 9; }`
	play(t, open(m), `
		POST /subjects/:.c:f/versions {"schema":"{\"type\":\"fixed\",\"name\":\"F\",\"size\":1,\"confluent:tags\":[\"PII\"]}"} -> ~"id":1
		POST /subjects/:.c:a/versions {"schema":"[\"F\"]","references":[{"name":"F","subject":"f","version":1}]} -> ~"id":2
		GET /schemas/ids/2/schema?format=RESOLVED -> [{"type":"fixed","name":"F","size":1,"confluent:tags":["PII"]}]
		GET /schemas/ids/2/schema?format=serialized -> ["F"]
		GET /schemas/ids/2?referenceFormat=qualified -> ~"subject":":.c:f"
		GET /subjects/:.c:a/versions/1?findTags=* -> ~"subject":"f"
		GET /subjects/:.c:f/versions/1?findTags=* -> !42205
		POST /subjects/p/versions {"schemaType":"PROTOBUF","schema":"`+proto+`"} -> ~(x) = true
		GET /subjects/p/versions/1/schema?format=ignore_extensions -> ~.proto";message M {  optional int32 a = 1 [deprecated = true];}`)
	play(t, withAccess(m, func(_ Action, subject string) bool { return subject == ":.c:a" }), `
		GET /schemas/ids/2/schema -> ["F"]
		GET /schemas/ids/2/schema?format=resolved -> !40301`)
	const indirect = `{"schema":"[\"null\",\"F\"]","references":[{"name":"A","subject":"a","version":1}]}`
	play(t, withAccess(m, func(_ Action, subject string) bool { return subject != ":.c:f" }), `
		POST /subjects/:.c:b/versions?format=resolved `+indirect+` -> !40301
		GET /subjects/:.c:b/versions -> !40401
		POST /subjects/:.c:b/versions `+indirect+` -> ~"id":3`)
}
