package config

// MirrorAllowedHosts limits where mirrors connect.
var MirrorAllowedHosts = unlistedKey[[]string]("blumfeld.mirror.allowed.hosts", "", Rule{},
	"The only brokers, token endpoints and registries to which a mirror may connect: `HOST`, `HOST:PORT`, `*.DOMAIN`, a network such as `10.0.0.0/8`, or `*`. "+
		"If empty, all are allowed, but without an authorizer only a client on the broker's machine can manage mirrors.")
