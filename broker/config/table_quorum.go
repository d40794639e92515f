package config

// The keys of the controllers' quorum and of the metadata.
var (
	ControllerListenerNames = brokerKey[[]string]("controller.listener.names", null, fullList(), High, ReadOnly,
		"The names of the controller listeners. Brokers do not advertise them to clients.")
	ControllerQuorumVoters = brokerKey[[]string]("controller.quorum.voters", "", Rule{kind: quorumVoters}, High, ReadOnly,
		"The voters of the controller quorum, as id@host:port entries.")
	ControllerQuorumBootstrapServers = brokerKey[[]string]("controller.quorum.bootstrap.servers", "", Rule{kind: bootstrapServers}, High, ReadOnly,
		"The addresses used to discover the controllers, as host:port entries.")
	_ = brokerKey[bool]("controller.quorum.auto.join.enable", "false", Rule{}, Low, ReadOnly,
		"Whether a controller joins the voter set automatically.", noEffect)
	ControllerQuorumElectionTimeoutMs = brokerKey[int]("controller.quorum.election.timeout.ms", "1000", atLeast(0), High, ReadOnly,
		"The election timeout, in milliseconds. The larger of this value and controller.quorum.fetch.timeout.ms applies.")
	_ = brokerKey[int]("controller.quorum.election.backoff.max.ms", "1000", atLeast(0), High, ReadOnly,
		"The maximum backoff between elections, in milliseconds.", noEffect)
	ControllerQuorumFetchTimeoutMs = brokerKey[int]("controller.quorum.fetch.timeout.ms", "2000", atLeast(0), High, ReadOnly,
		"The timeout for hearing from the active controller, in milliseconds, clamped between 375 and 50000. Voters elect a new one after one to two timeouts, or immediately if its process exited.")
	_ = brokerKey[int]("controller.quorum.fetch.max.bytes", "1048576", atLeast(1), Low, ReadOnly,
		"The maximum size of a controller's metadata fetch, in bytes.", noEffect)
	_ = brokerKey[int]("controller.quorum.fetch.snapshot.max.bytes", "1048576", atLeast(1), Low, ReadOnly,
		"The maximum size of a controller's snapshot fetch, in bytes.", noEffect)
	_ = brokerKey[int]("controller.quorum.append.linger.ms", "25", atLeast(0), Medium, ReadOnly,
		"How long the active controller batches writes before flushing them to disk, in milliseconds.", noEffect)
	_ = brokerKey[int]("controller.quorum.request.timeout.ms", "2000", atLeast(0), Medium, ReadOnly,
		"The timeout for requests between controllers, in milliseconds.", noEffect)
	_ = brokerKey[int]("controller.quorum.retry.backoff.ms", "20", atLeast(0), Low, ReadOnly,
		"The retry backoff for requests between controllers, in milliseconds.", noEffect)
	SASLMechanismControllerProtocol = brokerKey[string]("sasl.mechanism.controller.protocol", "GSSAPI", Rule{}, High, ReadOnly,
		"The SASL mechanism that brokers and controllers use to connect to controllers.")
	ClusterEnable = unlistedKey[bool]("blumfeld.cluster.enable", "false", Rule{},
		"Whether a combined node that is the only controller opens its controller listener so that other nodes can be added. If false, it runs as a single node.")
	NewCluster = unlistedKey[bool]("blumfeld.new.cluster", "false", Rule{},
		"Whether a single node with a new data directory keeps serving when nodes of an existing cluster contact it as one of their members. If false, it pauses.")
	ControllerListenerPlaintext = unlistedKey[string]("controller.listener.plaintext", PlaintextRefuse, oneOf(PlaintextRefuse, PlaintextAccept, PlaintextUse),
		"Allows securing the controller listener of a running cluster. With `accept`, the listener also accepts PLAINTEXT connections. With `use`, the node's outgoing connections use PLAINTEXT as well.")
	MetadataLogDir = brokerKey[string]("metadata.log.dir", null, Rule{}, High, ReadOnly,
		"The directory that stores cluster metadata. Defaults to the first directory in log.dirs.")
	_ = brokerKey[int]("metadata.log.segment.bytes", "1073741824", atLeast(12), High, ReadOnly,
		"The size of a metadata log file, in bytes.", noEffect)
	_ = brokerKey[int64]("metadata.log.segment.ms", "604800000", Rule{}, High, ReadOnly,
		"The age of a metadata log file at which a new one is started, in milliseconds.", noEffect)
	_ = brokerKey[int64]("metadata.max.retention.bytes", "104857600", Rule{}, High, ReadOnly,
		"The size of the metadata log and its snapshots above which old files are deleted, in bytes.", noEffect)
	_ = brokerKey[int64]("metadata.max.retention.ms", "604800000", Rule{}, High, ReadOnly,
		"How long old metadata log files and snapshots are kept, in milliseconds.", noEffect)
	_ = brokerKey[int64]("metadata.log.max.record.bytes.between.snapshots", "20971520", atLeast(1), High, ReadOnly,
		"The number of bytes of metadata records between snapshots.", noEffect)
	_ = brokerKey[int64]("metadata.log.max.snapshot.interval.ms", "3600000", atLeast(0), High, ReadOnly,
		"The maximum interval between metadata snapshots, in milliseconds. 0 means that only size triggers snapshots.", noEffect)
	_ = brokerKey[int]("metadata.max.idle.interval.ms", "500", atLeast(0), Low, ReadOnly,
		"The time after which an idle controller writes an empty record, in milliseconds. 0 disables empty records.", noEffect)
)
