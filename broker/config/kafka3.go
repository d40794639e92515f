package config

// defaultOf returns the default of a key in the Kafka version that blumfeld.kafka.defaults selects.
func (v Values) defaultOf(d *Def) string {
	if d.kafka3Default != nil && KafkaDefaults.Of(v) == 3 {
		return *d.kafka3Default
	}
	return d.Default
}

// ServesLegacyClients reports whether the broker serves the protocol versions that Kafka 4.0 removed.
func (v Values) ServesLegacyClients() bool { return LegacyClientsEnable.Of(v) }
