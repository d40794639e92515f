package cli

import (
	"errors"
	"maps"
	"slices"

	"blumfeld/broker/config"
	"blumfeld/internal/clusterfile"
)

// loadInit reads and validates the cluster file of --init. It returns nil if there is none.
func (f *flags) loadInit(env environment) (*clusterfile.File, error) {
	path := f.init
	switch {
	case f.Changed("init") && path == "":
		return nil, errors.New("--init requires the path of a cluster file")
	case f.container && path == "":
		path = env.get(initVariable)
	}
	if path == "" {
		return nil, nil
	}
	file, err := clusterfile.Load(path, env.get)
	if err != nil {
		return nil, err
	}
	return file, checkConfigKeys(file)
}

// checkConfigKeys rejects the keys that this broker does not know. Load accepts them, because a cluster file can also
// be meant for another Kafka implementation.
func checkConfigKeys(file *clusterfile.File) error {
	var problems clusterfile.Problems
	check := func(at clusterfile.Position, defs *config.Defs, values clusterfile.Config) {
		for _, key := range slices.Sorted(maps.Keys(values)) {
			if err := defs.Validate(key, values[key]); err != nil {
				problems = append(problems, at.Errorf("%w", err))
			}
		}
	}
	for _, t := range file.Topics {
		check(t.Position, config.TopicDefs(), t.Config)
	}
	for _, g := range file.Groups {
		check(g.Position, config.GroupDefs(), g.Config)
	}
	return problems.Err()
}
