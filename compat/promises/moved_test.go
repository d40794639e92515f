//go:build history

package promises

import "cmp"

// movedPackages and renamedTypes lead from the released version's internal types to today's. Callers cannot spell their names, so these may change.
var (
	movedPackages = map[string]string{
		"blumfeld/broker/internal/evidence": "blumfeld/internal/doctor/evidence",
		"blumfeld/broker/internal/faults":   "blumfeld/internal/fault/injector",
		"blumfeld/broker/internal/hint":     "blumfeld/broker/internal/rollback",
		"blumfeld/broker/internal/trail":    "blumfeld/internal/doctor/writetimes",
		"blumfeld/internal/histogram":       "blumfeld/internal/lib/histogram",
		"blumfeld/internal/private":         "blumfeld/internal/kafka/rpc",
		"blumfeld/internal/sickness":        "blumfeld/internal/status/degraded",
		"blumfeld/internal/tier/keeper":     "blumfeld/internal/tier/uploader",
		"blumfeld/internal/verdict":         "blumfeld/internal/status",
	}
	renamedTypes = map[string]string{
		"blumfeld/broker/internal/trail.Mark":  "WriteTime",
		"blumfeld/internal/doctor.Mark":        "WriteTime",
		"blumfeld/internal/sickness.Dismissal": "DisconnectScope",
		"blumfeld/internal/tier/keeper.Keeper": "Uploader",
	}
)

// movedTo returns today's full name of a type.
func movedTo(path, name string) string {
	return cmp.Or(movedPackages[path], path) + "." + cmp.Or(renamedTypes[path+"."+name], name)
}
