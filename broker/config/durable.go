package config

import "slices"

// flushMessages returns the flush.messages that applies to the logs of a topic with these overrides.
func (v Values) flushMessages(overrides map[string]string) int64 {
	if Durable.Of(v) {
		return 1
	}
	return TopicFlushMessages.Of(v, overrides)
}

// withDurable corrects the description of an inherited flush.messages, which blumfeld.durable replaces. A topic's own
// value is reported although it has no effect, because tools compare it with what they set, and write it back.
func (v Values) withDurable(entries []Entry) []Entry {
	i := slices.IndexFunc(entries, func(e Entry) bool { return e.Name == TopicFlushMessages.Name() })
	if i < 0 || !Durable.Of(v) {
		return entries
	}
	e := &entries[i]
	cause := Synonym{Durable.Name(), pointer("true"), SourceStatic}
	if e.Source == SourceTopic {
		e.Synonyms = append(e.Synonyms, cause)
		return entries
	}
	e.Value, e.Source = pointer("1"), SourceStatic
	e.Synonyms = slices.Insert(e.Synonyms, 0, cause)
	return entries
}
