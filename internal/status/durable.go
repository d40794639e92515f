package status

import "blumfeld/admin"

// durability notes the brokers that void the guarantee of --durable on the others. It is not a problem, because a
// rolling restart that adds the flag waits for a healthy cluster after each broker.
func (j *judge) durability() {
	if len(j.nodes(func(n *admin.Node) bool { return j.Reports[n.ID].Durable })) == 0 {
		return
	}
	ids := j.nodes(func(n *admin.Node) bool {
		r, reported := j.Reports[n.ID]
		return reported && !r.Durable
	})
	j.Notes.Add("broker_not_durable", "running without --durable, unlike other brokers", named("broker ", ids),
		"A power loss can lose acknowledged records until every broker has been restarted with --durable.")
}
