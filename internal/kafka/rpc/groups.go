package rpc

// GroupHistory asks the coordinator of a group for its last events and its queue settings. The data of the call is the
// group ID, which JSON could alter, and the result is a grouphistory.Report.
const GroupHistory Op = "group.history"

// DescribeQueue asks a broker for the status of a share group's queues in the partitions that it leads. The data of the
// call is the group ID, and the result is a queuestatus.Report.
const DescribeQueue Op = "queue.describe"
