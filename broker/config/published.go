package config

// publishedDefs returns the properties that Kafka reads at the active controller, for work that any node does here.
func publishedDefs() []*Def {
	defs := []*Def{
		NumPartitions.def, DefaultReplicationFactor.def, DeleteTopicEnable.def, DelegationTokenMaxLifetimeMs.def, DelegationTokenExpiryTimeMs.def,
	}
	for d := range TopicDefs().All() { // for the response of CreateTopics
		for _, s := range d.synonyms {
			defs = append(defs, s.key)
		}
	}
	return defs
}

// ToPublish returns the static properties that this node tells the others when it becomes the active controller. None is a secret.
func (v Values) ToPublish() map[string]string {
	properties := make(map[string]string)
	for _, d := range publishedDefs() {
		if given, ok := v.static[d.Name]; ok && !v.implied[d.Name] {
			if normal, err := d.Parse(given); err == nil {
				properties[d.Name] = normal
			}
		}
	}
	return properties
}

// Published returns the configuration that has only the result of another node's ToPublish, without what this version cannot read.
func Published(properties map[string]string) Values {
	return Values{static: Values{static: properties}.ToPublish()}
}

// Preferring returns the value in `first` if it is set there, and otherwise that in `second`.
func (k BrokerKey[T]) Preferring(first, second Values) T {
	if k.IsSet(first) {
		return k.Of(first)
	}
	return k.Of(second)
}
