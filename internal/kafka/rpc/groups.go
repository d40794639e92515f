package rpc

// GroupHistory asks the coordinator of a group for its last events. The data of the call is the group id, which JSON could alter.
const GroupHistory Op = "group.history"
