package config

// ConsoleHosts is a key that Kafka does not have.
var ConsoleHosts = unlistedKey[[]string]("blumfeld.console.hosts", "", Rule{},
	"Host names under which the console and /metrics answer, besides those in advertised.listeners: for example that of a load balancer.")
