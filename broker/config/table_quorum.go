package config

// The keys of the controllers' quorum and of the metadata.
var (
	ControllerListenerNames = brokerKey[[]string]("controller.listener.names", null, fullList(), High, ReadOnly,
		"The listeners of the controllers. Brokers do not advertise them to clients.")
	ControllerQuorumVoters = brokerKey[[]string]("controller.quorum.voters", "", Rule{kind: quorumVoters}, High, ReadOnly,
		"The controllers that vote, as id@host:port entries.")
	ControllerQuorumBootstrapServers = brokerKey[[]string]("controller.quorum.bootstrap.servers", "", Rule{kind: bootstrapServers}, High, ReadOnly,
		"The addresses at which a node finds the controllers, as host:port entries.")
	_ = brokerKey[bool]("controller.quorum.auto.join.enable", "false", Rule{}, Low, ReadOnly,
		"Whether a controller adds itself to the voters.", noEffect)
	ControllerQuorumElectionTimeoutMs = brokerKey[int]("controller.quorum.election.timeout.ms", "1000", atLeast(0), High, ReadOnly,
		"A time in milliseconds that replaces controller.quorum.fetch.timeout.ms if it is longer.")
	_ = brokerKey[int]("controller.quorum.election.backoff.max.ms", "1000", atLeast(0), High, ReadOnly,
		"The longest pause between two elections, in milliseconds.", noEffect)
	ControllerQuorumFetchTimeoutMs = brokerKey[int]("controller.quorum.fetch.timeout.ms", "2000", atLeast(0), High, ReadOnly,
		"How long the active controller may be silent, in milliseconds. The others elect a new one after one to two times as long, or at once if its process has ended. It is kept between 375 and 50000.")
	_ = brokerKey[int]("controller.quorum.fetch.max.bytes", "1048576", atLeast(1), Low, ReadOnly,
		"The maximum size of a controller's fetch of metadata, in bytes.", noEffect)
	_ = brokerKey[int]("controller.quorum.fetch.snapshot.max.bytes", "1048576", atLeast(1), Low, ReadOnly,
		"The maximum size of a controller's fetch of a snapshot, in bytes.", noEffect)
	_ = brokerKey[int]("controller.quorum.append.linger.ms", "25", atLeast(0), Medium, ReadOnly,
		"How long the active controller collects writes before it flushes them to disk, in milliseconds.", noEffect)
	_ = brokerKey[int]("controller.quorum.request.timeout.ms", "2000", atLeast(0), Medium, ReadOnly,
		"How long a request between controllers may take, in milliseconds.", noEffect)
	_ = brokerKey[int]("controller.quorum.retry.backoff.ms", "20", atLeast(0), Low, ReadOnly,
		"The time before a failed request between controllers is retried, in milliseconds.", noEffect)
	SASLMechanismControllerProtocol = brokerKey[string]("sasl.mechanism.controller.protocol", "GSSAPI", Rule{}, High, ReadOnly,
		"The SASL mechanism for connections of controllers and brokers to controllers.")
	ClusterEnable = unlistedKey[bool]("blumfeld.cluster.enable", "false", Rule{},
		"Whether a node with both roles that is the only controller opens its controller listener, so that other nodes can be added. Otherwise it is a single node.")
	NewCluster = unlistedKey[bool]("blumfeld.new.cluster", "false", Rule{},
		"Whether a single node with a new directory serves although other nodes call it as a member of their cluster. Otherwise it pauses.")
	ControllerListenerPlaintext = unlistedKey[string]("controller.listener.plaintext", PlaintextRefuse, oneOf(PlaintextRefuse, PlaintextAccept, PlaintextUse),
		"Lets a running cluster secure its controller listener. With accept, this listener also admits PLAINTEXT connections. With use, the node also connects in this way.")
	MetadataLogDir = brokerKey[string]("metadata.log.dir", null, Rule{}, High, ReadOnly,
		"The directory for the metadata of the cluster. If unset, it is the first directory of log.dirs.")
	_ = brokerKey[int]("metadata.log.segment.bytes", "1073741824", atLeast(8388608), High, ReadOnly,
		"The size of a metadata log file, in bytes.", noEffect)
	_ = brokerKey[int64]("metadata.log.segment.ms", "604800000", Rule{}, High, ReadOnly,
		"The age of a metadata log file at which a new one is started, in milliseconds.", noEffect)
	_ = brokerKey[int64]("metadata.max.retention.bytes", "104857600", Rule{}, High, ReadOnly,
		"The size of the metadata log and its snapshots above which old files are deleted, in bytes.", noEffect)
	_ = brokerKey[int64]("metadata.max.retention.ms", "604800000", Rule{}, High, ReadOnly,
		"How long old metadata log files and snapshots are kept, in milliseconds.", noEffect)
	_ = brokerKey[int64]("metadata.log.max.record.bytes.between.snapshots", "20971520", atLeast(1), High, ReadOnly,
		"The number of bytes of metadata records between two snapshots.", noEffect)
	_ = brokerKey[int64]("metadata.log.max.snapshot.interval.ms", "3600000", atLeast(0), High, ReadOnly,
		"The longest time between two metadata snapshots, in milliseconds. With 0, only the number of bytes matters.", noEffect)
	_ = brokerKey[int]("metadata.max.idle.interval.ms", "500", atLeast(0), Low, ReadOnly,
		"The time after which an idle controller writes an empty record, in milliseconds. 0 disables empty records.", noEffect)
)
