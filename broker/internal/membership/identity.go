package membership

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"blumfeld/broker/config"
	"blumfeld/broker/inventory"
	"blumfeld/broker/join"
	"blumfeld/broker/logdirs"
	"blumfeld/broker/server"
	"blumfeld/broker/settings"
	"blumfeld/controller/metadata"
	"blumfeld/logstore/vfs"
	"blumfeld/security/acl"
)

// Identify returns c.Values with the node ID that a joined cluster assigned to this node. It returns c.Values unchanged
// if the node is not a member or an error occurs.
func (c Config) Identify() (config.Values, error) {
	id, member, err := c.keyDir().NodeID()
	if !member {
		return c.Values, err
	}
	if c.Values.ListsControllers() {
		return c.Values, fmt.Errorf("%s belongs to a cluster formed with --join: "+
			"remove the list of controllers from the properties", c.Values.MetadataDir())
	}
	if err := c.checkNodeID(id); err != nil {
		return c.Values, err
	}
	return c.Values.InJoinedCluster(id), nil
}

// checkNodeID returns an error if the user set a node.id that differs from the stored one.
func (c Config) checkNodeID(stored int32) error {
	configured := settings.NodeID(c.Values)
	if c.Join.OwnID && stored != configured {
		return fmt.Errorf("%s belongs to node %d, but node.id is %d", c.Values.MetadataDir(), stored, configured)
	}
	return nil
}

// keyDir returns the directory that holds the node's keys and member list.
func (c Config) keyDir() join.Folder {
	return join.Folder{FS: c.FS, MetadataDir: c.Values.MetadataDir()}
}

func (c Config) openKeyring() (*join.Keyring, error) { return join.OpenKeyring(c.keyDir(), c.Now) }

// hasMetadata reports whether the node has a metadata store on disk.
func (c Config) hasMetadata() bool {
	return c.HasVoter != nil && c.HasVoter(logdirs.MetadataFolder(c.Values))
}

// logOwner reads the cluster ID and node ID from the log directories without opening the logs. It returns "" and -1 if
// the directories are new.
func (c Config) logOwner() (clusterID string, nodeID int32) {
	for _, dir := range c.Values.LogDirs() {
		// Errors are reported later, when the broker opens the directory.
		text, _ := vfs.ReadFile(c.FS, filepath.Join(dir, "meta.properties"), 64<<10)
		props, _ := config.ReadProperties(bytes.NewReader(text))

		owner := cmp.Or(props["cluster.id"], inventory.Owner(c.FS, dir))
		id, err := strconv.ParseInt(props[config.NodeID.Name()], 10, 32)
		if err == nil && owner != "" {
			return owner, int32(id)
		}
	}
	return "", -1
}

// WasInCluster reports whether the log directories record a registration in a multi-node cluster. A matching cluster ID
// is not sufficient, because a single node can obtain the same ID from CLUSTER_ID or from a backup.
func (c Config) WasInCluster() (bool, error) { return c.anyLogDirHas("broker.epoch") }

// HasServed reports whether a broker has run on these log directories.
func (c Config) HasServed() (bool, error) { return c.anyLogDirHas("broker.dirs", "broker.stamp") }

// anyLogDirHas returns an error only if it finds none of the files and cannot rule them all out.
func (c Config) anyLogDirHas(files ...string) (bool, error) {
	var firstErr error
	for _, dir := range c.Values.LogDirs() {
		for _, file := range files {
			found, err := c.exists(filepath.Join(dir, file))
			if found {
				return true, nil
			}
			firstErr = cmp.Or(firstErr, err)
		}
	}
	return false, firstErr
}

func (c Config) exists(path string) (bool, error) {
	_, err := c.FS.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// describeSelf returns the description that this node sends to the cluster.
func (c Config) describeSelf(configured config.Listeners, interBroker *server.Listener) join.Self {
	endpoints := server.Advertised([]*server.Listener{interBroker}, configured.Advertised)
	i := slices.IndexFunc(endpoints, func(e metadata.Endpoint) bool { return e.Listener == interBroker.Name })
	return join.Self{
		NodeID:   settings.NodeID(c.Values),
		Host:     endpoints[i].Host,
		Port:     endpoints[i].Port,
		Security: c.securitySummary(configured),
	}
}

// securitySummary describes the security settings that all nodes must share. Replicas are reassigned automatically, so
// an extra listener on one node could expose any record, and a missing one would make some records unreachable.
//
// Nodes of different versions compare this text verbatim. Do not reword it.
func (c Config) securitySummary(configured config.Listeners) string {
	var parts []string
	for _, l := range configured.Bound {
		part := "the listener " + l.Name
		if l.Name != l.Protocol {
			part += " with " + l.Protocol
		}
		if l.HasTLS() && c.Values.ClientAuth(l) == tls.RequireAndVerifyClientCert {
			part += " for clients with certificates"
		}
		if l.Name == configured.InterBroker && len(configured.Bound) > 1 {
			part += " (between brokers)"
		}
		parts = append(parts, part)
	}
	slices.Sort(parts)
	if policy := c.Values.Policy(); policy != nil {
		parts = append(parts, "an authorizer")
		if policy.AllowIfNone {
			parts = append(parts, config.AllowEveryoneIfNoACLFound.Name())
		}
		if slices.Contains(policy.SuperUsers, acl.Anonymous) {
			parts = append(parts, "the super user "+acl.Anonymous)
		}
	}
	if c.Join.Gift != nil || c.Join.Receive != nil {
		parts = append(parts, "--secure")
	}
	return strings.Join(parts, " and ")
}
