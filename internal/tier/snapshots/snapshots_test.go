package snapshots

import (
	"fmt"
	"strings"
	"testing"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/protocol/batch"
)

func TestSnapshotHasNoSecrets(t *testing.T) {
	const secret = "private"
	configs := map[string]string{"log.retention.ms": "-1", "blumfeld.balance.enable": "false"}
	for _, key := range []string{
		"ssl.keystore.password", "listener.name.x.ssl.keystore.key", "listener.name.x.plain.sasl.jaas.config", "ssl.keystore.location",
		"blumfeld.tier.secret.access.key", "blumfeld.tier.access.key.id", "delegation.token.secret.key", "unknown", metadata.DrainKey,
	} {
		configs[key] = secret
	}
	key, _ := metadata.NamedConfigKey(metadata.ConfigResource{Type: metadata.ResourceBroker})
	ops := []store.Op{store.Put(key, metadata.EncodeConfigs(configs)), store.Put(metadata.UserKey("alice"), nil)}
	for _, key := range []string{metadata.SecretKey, metadata.JoinTokenKey("x"), metadata.MemberKey(1), "txns/p/0/id", "groups/p/0/g/head", "secure/authority"} {
		ops = append(ops, store.Put(key, []byte(secret)))
	}
	s := store.NewMem()
	defer s.Close()
	var out strings.Builder
	_, _, err := s.Txn(t.Context(), nil, ops)
	if err != nil || metadata.WriteBackup(t.Context(), forBucket{s}, &out) != nil {
		t.Fatal("no backup", err)
	}
	for text, want := range map[string]bool{secret: false, "alice": true, "log.retention.ms": true, "blumfeld.balance.enable": true} {
		if strings.Contains(out.String(), text) != want {
			t.Errorf("%s: want %v in %q", text, want, &out)
		}
	}
}

func TestFoldOfTransactions(t *testing.T) {
	f, offset := NewFold(metadata.ConsumerOffsetsTopic), int64(0)
	add := func(producer int64, key, value string) {
		w := batch.NewBuilder()
		w.BaseOffset, w.ProducerID, w.Transactional, w.Control = offset, producer, producer >= 0, key[0] == 0
		offset++
		if err := f.Add(w.Add(batch.Record{Key: []byte(key), Value: []byte(value)}).Build()); err != nil {
			t.Fatal(err)
		}
	}
	const abort, commit, marker = "\x00\x00\x00\x00", "\x00\x00\x00\x01", "\x00\x00\x00\x00\x00\x00"
	add(-1, "a", "plain")
	add(1, "a", "aborted")
	add(1, abort, marker)
	add(1, "b", "committed")
	add(1, "c", "overtaken")
	add(2, "b", "open")
	add(-1, "c", "later")
	add(1, commit, marker)
	got := ""
	for _, r := range f.Records() {
		got += fmt.Sprintf("%s=%s ", r.Key, r.Value)
	}
	if want := "a=plain b=committed c=later "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
