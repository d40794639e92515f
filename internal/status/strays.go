package status

import "fmt"

// Stray is a folder with records that no replica serves.
type Stray struct {
	Broker    int32  `json:"broker"`
	Dir       string `json:"dir"`
	Folder    string `json:"folder"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Bytes     int64  `json:"bytes"`
}

// StrayList is what the calls about strays send and return.
type StrayList struct{ Strays []Stray }

func (j *judge) strays() {
	for _, n := range j.Nodes {
		var folders []string
		for _, s := range j.Strays {
			if s.Broker == n.ID {
				folders = append(folders, fmt.Sprintf("%s (%d bytes)", s.Folder, s.Bytes))
			}
		}
		remove := Run("cluster", "strays", "delete", fmt.Sprint(n.ID), "--yes").losing()
		j.Notes.Add("stray_folders", fmt.Sprint("stray folders on broker ", n.ID), folders, "They can have records that no replica has.", remove)
	}
}
