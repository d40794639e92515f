package rest

import (
	"cmp"
	"strings"

	"blumfeld/schema/registry"
)

// settings returns the State for a request that reads a config or a mode. Everybody may read those of a scope.
func (c *call) settings() (*registry.State, error) {
	if !registry.IsScope(c.named()) {
		if err := c.need(Read, c.named()); err != nil {
			return nil, err
		}
	}
	return c.current()
}

func (c *call) mayConfigure() error {
	if registry.IsScope(c.named()) {
		return c.need(Configure, "")
	}
	return c.need(Configure, c.named())
}

func (c *call) decodeSetting(v any) error {
	if err := c.mayConfigure(); err != nil {
		return err
	}
	return c.decode(v)
}

// inherits says whether a request gets what is in effect. A client whose URL has a context takes that context for the whole registry.
func (c *call) inherits() bool { return c.flag("defaultToGlobal") || len(c.args) == 0 }

func (c *call) getConfig() (any, error) {
	s, err := c.settings()
	if err != nil {
		return nil, err
	}
	if c.inherits() {
		return s.EffectiveConfig(c.named()), nil
	}
	return s.Config(c.named())
}

// configUpdate is a Config whose level has the name that PUT uses.
type configUpdate struct {
	registry.Config
	Compatibility registry.Level `json:"compatibility,omitempty"`
}

func (c *call) setConfig() (any, error) {
	var u configUpdate
	if err := c.decodeSetting(&u); err != nil {
		return nil, err
	}
	u.Compatibility, u.Level = registry.Level(strings.ToUpper(string(cmp.Or(u.Compatibility, u.Level)))), ""
	config := u.Config
	config.Level = u.Compatibility
	return write(c, func(s *registry.State) (configUpdate, registry.Change, error) {
		change, err := s.SetConfig(c.named(), config)
		return u, change, err
	})
}

func (c *call) deleteConfig() (any, error) {
	if err := c.mayConfigure(); err != nil {
		return nil, err
	}
	return write(c, func(s *registry.State) (registry.Config, registry.Change, error) { return s.DeleteConfig(c.named()) })
}

type modeBody struct {
	Mode registry.Mode `json:"mode,omitempty"`
}

func (c *call) getMode() (any, error) {
	s, err := c.settings()
	if err != nil {
		return nil, err
	}
	if c.inherits() {
		return modeBody{s.EffectiveMode(c.named())}, nil
	}
	mode, err := s.Mode(c.named())
	return modeBody{mode}, err
}

func (c *call) setMode() (any, error) {
	var b modeBody
	if err := c.decodeSetting(&b); err != nil {
		return nil, err
	}
	if b.Mode = registry.Mode(strings.ToUpper(string(b.Mode))); b.Mode == registry.Import {
		if err := c.need(Configure, ""); err != nil {
			return nil, err
		}
	}
	return write(c, func(s *registry.State) (modeBody, registry.Change, error) {
		change, err := s.SetMode(c.named(), b.Mode, c.flag("force"))
		return b, change, err
	})
}

func (c *call) deleteMode() (any, error) {
	if err := c.mayConfigure(); err != nil {
		return nil, err
	}
	return write(c, func(s *registry.State) (modeBody, registry.Change, error) {
		mode, change, err := s.DeleteMode(c.named())
		if c.flag("recursive") {
			err = nil // it need not have a mode itself
			if registry.IsScope(c.named()) {
				change, err = c.deleteModesIn(s, c.named())
			}
		}
		return modeBody{mode}, change, err
	})
}

// deleteModesIn decides on the removal of the modes of a context and all its subjects.
func (c *call) deleteModesIn(s *registry.State, scope string) (all registry.Change, _ error) {
	for _, subject := range s.WithMode(scope) {
		_, change, err := s.DeleteMode(subject)
		if err == nil && subject != scope {
			err = c.need(Configure, subject)
		}
		if err != nil {
			return registry.Change{}, err
		}
		all.Records = append(all.Records, change.Records...)
	}
	return all, nil
}
