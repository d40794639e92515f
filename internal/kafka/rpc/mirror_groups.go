package rpc

// MirrorOffsets is a call between brokers. It reads or writes the offsets that a coordinator's groups have in mirrored topics.
const MirrorOffsets Op = "mirror.offsets"
