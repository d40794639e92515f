package placement

import "slices"

// LackRoom returns the hosts to which Balance would move replicas if their disks had room. It returns none while a replica can still move.
func LackRoom(c Cluster) (hosts []int32) {
	var largest int64
	for _, l := range c.Loads {
		largest = max(largest, l.Bytes)
	}
	for _, h := range c.Hosts {
		if h.Role == Open && h.Room.Largest <= largest {
			hosts = append(hosts, h.ID)
		}
	}
	if len(hosts) == 0 || len(receivers(c)) > 0 {
		return nil
	}
	c.Hosts = slices.Clone(c.Hosts)
	for i := range c.Hosts {
		c.Hosts[i].Room = RoomOn([]Disk{{Total: -1, Free: -1}})
	}
	wanted := receivers(c)
	return slices.DeleteFunc(hosts, func(id int32) bool { return !wanted[id] })
}

// receivers returns the hosts to which Balance moves a replica.
func receivers(c Cluster) map[int32]bool {
	type place struct {
		topic  string
		number int32
	}
	plan, _ := Balance(c)
	after, hosts := make(map[place][]int32), make(map[int32]bool)
	for _, p := range plan {
		after[place{p.Topic, p.Number}] = p.Replicas
	}
	for _, l := range c.Loads {
		for _, id := range after[place{l.Topic, l.Number}] {
			if !slices.Contains(l.Replicas, id) {
				hosts[id] = true
			}
		}
	}
	return hosts
}
