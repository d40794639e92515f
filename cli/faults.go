package cli

import (
	"errors"
	"fmt"
	"strconv"
)

// faultOptions are the fields of broker.Config that allow faults.
type faultOptions struct {
	on, onLoopback bool
	chaos          *uint64
}

func (f *flags) addFaultFlags() {
	f.Bool("faults", false, "for tests: accept the rules of blumfeld fault add; --temporary does so too if it listens only on loopback")
	f.String("chaos", "", "for tests: like --faults, and keep applying faults that a correct application survives; the number `SEED` chooses them")
}

func (f *flags) faultOptions(env environment) (o faultOptions, err error) {
	read := func(flag, variable string) (name, value string, given bool) {
		if f.Changed(flag) {
			return "--" + flag, f.Lookup(flag).Value.String(), true
		}
		return variable, env.get(variable), f.container && env.get(variable) != ""
	}
	name, value, decided := read("faults", faultsVariable)
	if o.onLoopback = f.temporary && !decided; decided {
		if o.on, err = strconv.ParseBool(value); err != nil {
			return o, fmt.Errorf("%s=%.40q: write true or false", name, value)
		}
	}
	if name, value, given := read("chaos", chaosVariable); given {
		seed, err := strconv.ParseUint(value, 10, 64)
		if err != nil {
			return o, fmt.Errorf("%s=%.40q: the seed is a whole number, like 1", name, value)
		}
		if decided && !o.on {
			return o, errors.New(name + " needs faults, but they are turned off")
		}
		o.on, o.chaos = true, &seed
	}
	return o, nil
}

// note returns a line for the greeting, or "".
func (o faultOptions) note() string {
	switch {
	case o.chaos != nil:
		return fmt.Sprintf("Chaos is on, with the seed %d. Each fault appears here as the command that repeats it.\n", *o.chaos)
	case o.on:
		return "Faults are on; see blumfeld fault add --help\n"
	}
	return ""
}
