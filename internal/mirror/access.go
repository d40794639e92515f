package mirror

// AccessSettings is the part of a Spec about ACLs and schemas.
type AccessSettings struct{}

// ACLs says which of the source's ACLs a mirror copies.
type ACLs struct {
	Copied int `json:"copied"`
}

// Schemas says how a mirror copies the source's schemas.
type Schemas struct {
	Copied int `json:"copied"`
}
