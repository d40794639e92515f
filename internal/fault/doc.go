// Package fault owns the language of fault rules: their words, which the command and HTTP share, and their JSON. It must not know how a broker
// applies a rule.
//
// # Packages
//
//   - injector: the rules of one broker, their counts and HTTP routes, and --chaos.
//   - faultcmd: the commands `fault` and `reset`.
//
// # Where it meets the rest
//
//   - broker/faults.go builds the injector if the start allows faults. Otherwise api.Deps.Faults is nil.
//   - broker/api/faults.go gives a request its rules in handleWithFaults.
//   - broker/api/fault_moments.go has the moments at which handlers ask for a fault, after their own checks.
//   - group.Faults is the interface through which the group coordinator asks.
//   - broker/server/faults.go breaks a connection.
//   - broker/reset.go carries out a reset.
//   - cli/faults.go has the flags of the start, and cli/root.go adds the commands.
package fault
