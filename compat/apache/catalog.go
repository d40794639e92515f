package main

import (
	_ "embed"
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// allAreas is a file because the release check reads it too.
//
//go:embed areas
var allAreas string

// method is a test method. It is one test, or one for each set of its parameters.
type method struct {
	area, class, name string
	jars              string // the folder of its version of Kafka
}

func (m method) String() string {
	return strings.TrimPrefix(m.class, "org.apache.kafka.") + "." + m.name
}

// readCatalog reads the lists that `install` has written, for the given areas or for all.
func readCatalog(target string, areas []string) (methods []method, err error) {
	if len(areas) == 0 {
		areas = strings.Fields(allAreas)
	}
	for _, area := range areas {
		files, _ := filepath.Glob(filepath.Join(target, "*", area+".tests"))
		if len(files) != 1 {
			return nil, fmt.Errorf("no list of the area %s: check AREAS, and run %s/install", area, here)
		}
		text, err := os.ReadFile(files[0])
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			class, name, _ := strings.Cut(strings.TrimSpace(line), " ")
			methods = append(methods, method{area, class, name, filepath.Dir(files[0])})
		}
	}
	return methods, nil
}

// sampled is the share of the methods that QUICK=1 runs.
const sampled = 16

// choose keeps the methods whose name contains a wanted text, or all if none is wanted. The sample is the same in each run.
func choose(methods []method, wanted []string, quick bool) []method {
	return slices.DeleteFunc(methods, func(m method) bool {
		if len(wanted) > 0 {
			return !slices.ContainsFunc(wanted, func(part string) bool { return strings.Contains(m.String(), part) })
		}
		hash := fnv.New32a()
		hash.Write([]byte(m.String()))
		return quick && hash.Sum32()%sampled != 0
	})
}

// batches groups the methods by class, because many classes start one cluster for all. A long class is split, so that it holds up no lane.
func batches(methods []method) (all [][]method) {
	const most = 15
	for _, m := range methods {
		if last := len(all) - 1; last >= 0 && all[last][0].class == m.class && len(all[last]) < most {
			all[last] = append(all[last], m)
		} else {
			all = append(all, []method{m})
		}
	}
	return all
}
