package rpc

// The operations on mirrors. Any broker answers. Package mirror has the arguments and results.
const (
	PlanMirror     Op = "mirror.plan"     // Create and the login as data; a Plan
	CreateMirror   Op = "mirror.create"   // the same
	ListMirrors    Op = "mirror.list"     // nothing; a List
	DescribeMirror Op = "mirror.status"   // Named; a Status
	ChangeMirror   Op = "mirror.change"   // Change and perhaps the login as data; the new Spec
	ResyncMirror   Op = "mirror.resync"   // Resync; Resynced
	PromoteMirror  Op = "mirror.promote"  // Promote; a Proof
	DeleteMirror   Op = "mirror.delete"   // Named; nothing
	MirrorProgress Op = "mirror.progress" // between brokers: what one of them knows
	ProbeMirror    Op = "mirror.probe"    // between brokers: whether one of them reaches a source, and has room
)
