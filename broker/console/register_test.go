package console_test

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"blumfeld/integration/kafkatest"
)

func (s *site) newSchema(subject, format, schema string, references ...string) url.Values {
	return url.Values{
		"token": {s.token()}, "name": {subject}, "type": {format}, "schema": {schema},
		"references": {strings.Join(references, "\r\n")},
	}
}

// textarea returns the text that a browser submits for a text area of a page.
func textarea(page, name string) string {
	found := regexp.MustCompile(`<textarea name="` + name + `"[^>]*>\n([^<]*)<`).FindStringSubmatch(page)
	return strings.ReplaceAll(html.UnescapeString(found[1]), "\n", "\r\n")
}

func TestRegisterSchema(t *testing.T) {
	s := open(t)
	s.expect(s.change("register", s.newSchema("plan", "AVRO", planSchema)), "plan", "Version 1", "Avro, ID 1")
	s.expect(s.change("register", s.newSchema("orders-value", "AVRO", firstOrder, "Plan=plan")), "Plan plan, version 1")

	// The form for a new version starts with the latest one, and submitting that adds no version.
	page := s.get("register?name=orders-value")
	same := s.newSchema("orders-value", "AVRO", textarea(page, "schema"), textarea(page, "references"))
	if address := s.change("register", same); address != "schema?name=orders-value&version=1" {
		t.Errorf("the unchanged schema leads to %s", address)
	}

	second := s.newSchema("orders-value", "AVRO", secondOrder, " Plan = plan@1 ", "")
	s.refuse("register?check=1", second, http.StatusOK, "The schema is compatible with the subject")
	if strings.Contains(s.get("subject?name=orders-value"), "Version 2") {
		t.Error("the check has registered the schema")
	}
	s.expect(s.change("register", second), "Version 2")

	const proto = "syntax = \"proto3\";\r\nmessage A {\r\n  int32 a = 1;\r\n}"
	s.expect(s.change("register", s.newSchema(":.test:a/b?c#d", "PROTOBUF", proto)), ":.test:a/b?c#d", "Protobuf")
	if page := s.get("register?name=" + url.QueryEscape(":.test:a/b?c#d")); !strings.Contains(page, `"PROTOBUF" selected`) {
		t.Errorf("the form does not select the subject's format:\n%s", page)
	}
	s.expect(s.change("register", s.newSchema("j", "JSON", `{"prefixItems": []}`)), "Warning:", "prefixItems is not checked")
}

func TestRegisterNormalized(t *testing.T) {
	s := open(t)
	for _, schema := range []string{`{"type":"string","a":1,"b":2}`, `{"type":"string","b":2,"a":1}`} {
		form := s.newSchema("n", "JSON", schema)
		form.Set("normalize", "1")
		s.expect(s.change("register", form), "Version 1", `{"a": 1, "b": 2, "type": "string"}`)
	}
}

func TestRejectedSchema(t *testing.T) {
	s := open(t)
	s.change("register", s.newSchema("n", "AVRO", `"int"`))
	s.refuse("register?check=1", s.newSchema("new", "AVRO", `"int"`), http.StatusOK, "nothing to compare with")
	s.refuse("register?check=1", s.newSchema("n", "AVRO", `"string"`), http.StatusOK, "cannot be registered")
	for want, form := range map[string]url.Values{
		"whose compatibility is BACKWARD": s.newSchema("n", "AVRO", `"string"`),
		"Invalid schema":                  s.newSchema("n", "AVRO", "\n</textarea>"+script),
		"Enter a subject":                 s.newSchema(" ", "AVRO", `"int"`),
		"Enter a schema":                  s.newSchema("n", "AVRO", " "),
		"expected NAME=SUBJECT":           s.newSchema("n", "AVRO", `"long"`, "plan"),
		`"plan" does not exist`:           s.newSchema("n", "AVRO", `"long"`, "Plan=plan@latest"),
		"not valid UTF-8":                 s.newSchema("n", "AVRO", "{\"type\":\"long\",\"doc\":\"\xff\"}"),
	} {
		_, page := s.post("register", form)
		kept := strings.ReplaceAll(textarea(page, "schema"), "\r", "") == form.Get("schema")
		if !strings.Contains(text(page), want) || !kept || strings.Contains(page, "<script>alert") {
			t.Errorf("want %q and the escaped schema:\n%s", want, page)
		}
	}
	s.expect("schemas", "n Avro 1 1")
}

func TestRegisterNeedsPermission(t *testing.T) {
	root := openSecure(t, kafkatest.User("shop", "shop-secret"), kafkatest.Allow("shop", "write", "topic:orders"))
	shop := root.as("shop")
	shop.change("register", shop.newSchema("orders-value", "AVRO", planSchema))
	shop.refuse("register", shop.newSchema("payroll-value", "AVRO", `"int"`), http.StatusOK, "denied operation Write")
	root.refuse("register?check=1", root.newSchema("orders-value", "AVRO", `"int"`), http.StatusOK, "denied operation Read")
	if page := root.get("register?name=orders-value"); strings.Contains(page, "symbols") {
		t.Errorf("the form reveals a schema:\n%s", page)
	}
}

func TestRegisterWithoutRegistry(t *testing.T) {
	s := open(t, kafkatest.Properties(map[string]string{"blumfeld.schema.registry.enable": "false"}))
	if strings.Contains(s.get("schemas"), `href="register`) {
		t.Error("the page offers to register a schema")
	}
	s.refuse("register", s.newSchema("n", "AVRO", `"int"`), http.StatusConflict, "registry is disabled")
}
