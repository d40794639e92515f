package rpc

// The operations on the ACLs and schemas of mirrors.
const (
	MirrorACLs    Op = "mirror.acls"    // mirror.Confirm; mirror.ACLs
	MirrorFence   Op = "mirror.fence"   // mirror.FenceCall; mirror.FenceRecord
	MirrorNames   Op = "mirror.names"   // between brokers: which groups and transactional ids no client uses here
	ImportSchemas Op = "schemas.import" // between brokers: a part of another registry, for the leader of _schemas
)
