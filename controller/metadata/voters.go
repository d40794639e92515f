package metadata

// Voter is a controller of a cluster: a member of the metadata store.
type Voter struct {
	NodeID    int32
	Directory [16]byte // id of the directory with its metadata; zero for a voter of the configured list
	Host      string
	Port      int32
}

// voterList is the value of meta/voters.
type voterList struct {
	voters []Voter
	rev    int64
}

// Voters returns the controllers of the cluster, and the store's revision of the last change of this list. The list is empty if no
// request has changed the controllers. Then the configured list is valid. Do not modify the slice.
func (i *Image) Voters() (voters []Voter, revision int64) { return i.voters.voters, i.voters.rev }

// EncodeVoters returns the value of meta/voters.
func EncodeVoters(voters []Voter) []byte {
	var v []byte
	for _, voter := range voters {
		m := appendInt(nil, 1, int64(voter.NodeID))
		m = appendBytes(m, 2, voter.Directory[:])
		m = appendString(m, 3, voter.Host)
		m = appendInt(m, 4, int64(voter.Port))
		v = appendBytes(v, 1, m)
	}
	return v
}

func decodeVoters(v []byte) (voters []Voter, err error) {
	voter := func(to *Voter) into { return into{1: &to.NodeID, 2: &to.Directory, 3: &to.Host, 4: &to.Port} }
	err = decode(v, into{1: each(&voters, voter)})
	if len(voters) == 0 { // an empty list is never written
		return nil, errMalformed
	}
	return voters, err
}
