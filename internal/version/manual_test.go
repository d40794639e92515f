package version

import (
	"os"
	"regexp"
	"testing"
)

// Readers copy the file names and Maven coordinates of the test packages from these guides.
func TestManualUsesCurrentVersion(t *testing.T) {
	packageVersion := regexp.MustCompile(`blumfeld-\w+(?:-|:|</artifactId>\s*<version>)(\d+\.\d+\.\d+)`)
	for _, page := range []string{"../../docs/guides/spring.md", "../../docs/guides/testing.md"} {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		matches := packageVersion.FindAllStringSubmatch(string(text), -1)
		if len(matches) == 0 {
			t.Errorf("%s mentions no package version", page)
		}
		for _, match := range matches {
			if match[1] != Number {
				t.Errorf("%s: %q does not match version %s", page, match[0], Number)
			}
		}
	}
}
