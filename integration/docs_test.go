package integration

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	markdownCode    = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	markdownLink    = regexp.MustCompile(`\]\(([^)\s]+)\)|\b(?:src|srcset)="([^"]+)"`)
	markdownHeading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	explicitAnchor  = regexp.MustCompile(`<a id="([^"]+)">`)
	notInAnchor     = regexp.MustCompile(`[^\pL\pN _-]`)
	pageInText      = regexp.MustCompile(`docs/[\w/-]+\.(?:md|csv|svg)(?:#[\w-]+)?`)
)

// Each relative link in a Markdown file, and each mention of a page in any other file, leads to a file and a heading that exist.
func TestLinksResolve(t *testing.T) {
	repository := os.DirFS("..")
	checked := 0
	err := fs.WalkDir(repository, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (name == "dist" || name == ".ci/results" || slices.Contains([]string{".git", ".venv", "node_modules", "target", "testdata"}, d.Name())) {
			return fs.SkipDir
		}
		if !d.Type().IsRegular() || name == "blumfeld" || path.Ext(name) == ".webp" {
			return nil
		}
		text, err := fs.ReadFile(repository, name)
		if err != nil {
			return err
		}
		for _, target := range linkTargets(name, string(text)) {
			checked++
			file, anchor, _ := strings.Cut(target, "#")
			if _, err := fs.Stat(repository, file); err != nil {
				t.Errorf("%s refers to %s, which does not exist", name, file)
			} else if anchor != "" && !slices.Contains(anchorsOf(t, repository, file), anchor) {
				t.Errorf("%s refers to %s, but no heading has this anchor", name, target)
			}
		}
		return nil
	})
	if err != nil || checked == 0 {
		t.Fatalf("checked %d links, error: %v", checked, err)
	}
}

// A page that has moved stays only because released programs or alerts name its path.
func TestIndexListsAllPages(t *testing.T) {
	const index = "docs/README.md"
	repository := os.DirFS("..")
	text, err := fs.ReadFile(repository, index)
	if err != nil {
		t.Fatal(err)
	}
	listed := append(linkTargets(index, string(text)), index)
	err = fs.WalkDir(repository, "docs", func(page string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(page) != ".md" || slices.Contains(listed, page) {
			return err
		}
		text, err := fs.ReadFile(repository, page)
		if !strings.HasPrefix(string(text), "This page has moved to") {
			t.Errorf("%s does not list %s", index, page)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// linkTargets returns what a file refers to, as paths from the root of the repository with their anchors.
func linkTargets(name, text string) (targets []string) {
	if path.Ext(name) != ".md" {
		return pageInText.FindAllString(text, -1)
	}
	for _, match := range markdownLink.FindAllStringSubmatch(markdownCode.ReplaceAllString(text, ""), -1) {
		switch link := match[1] + match[2]; {
		case strings.Contains(link, "://"):
		case strings.HasPrefix(link, "#"):
			targets = append(targets, name+link)
		default:
			targets = append(targets, path.Join(path.Dir(name), link))
		}
	}
	return targets
}

// anchorsOf returns the anchors that GitHub gives to the headings of a page.
func anchorsOf(t *testing.T, repository fs.FS, page string) (anchors []string) {
	text, err := fs.ReadFile(repository, page)
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range markdownHeading.FindAllStringSubmatch(markdownCode.ReplaceAllString(string(text), ""), -1) {
		anchors = append(anchors, strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(match[1]), ""), " ", "-"))
	}
	// A renamed heading keeps its former anchor if a release links to it.
	for _, match := range explicitAnchor.FindAllStringSubmatch(string(text), -1) {
		anchors = append(anchors, match[1])
	}
	return anchors
}
