package metadata

import (
	"bytes"
	"strconv"
)

// ActiveController is the value of meta/controller. Programs before Format6 write only the node id, and read nothing of the value.
type ActiveController struct {
	NodeID int32
	// Properties are those of its static properties that other nodes apply in its place.
	Properties map[string]string
}

// Encode returns the node id in decimal, and after a line end the properties.
func (a ActiveController) Encode() []byte {
	v := strconv.AppendInt(nil, int64(a.NodeID), 10)
	if len(a.Properties) == 0 {
		return v
	}
	return append(append(v, '\n'), EncodeConfigs(a.Properties)...)
}

// decodeActiveController returns nil for a damaged value.
func decodeActiveController(v []byte) (*ActiveController, error) {
	number, rest, _ := bytes.Cut(v, []byte("\n"))
	id, err := strconv.ParseUint(string(number), 10, 31)
	if err != nil {
		return nil, errMalformed
	}
	properties, err := decodeConfigs(rest)
	if err != nil {
		return nil, err
	}
	return &ActiveController{int32(id), properties}, nil
}

// ActiveController returns the controller that has begun the newest term. Do not modify its map.
func (i *Image) ActiveController() (ActiveController, bool) {
	if i.active == nil {
		return ActiveController{}, false
	}
	return *i.active, true
}
