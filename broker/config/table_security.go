package config

// The keys of authorization, delegation tokens and TLS.
var (
	AuthorizerClassName = brokerKey[string]("authorizer.class.name", "", Rule{}, Low, ReadOnly,
		"Set to org.apache.kafka.metadata.authorizer.StandardAuthorizer to enforce ACLs. If empty, all operations are allowed.")
	SuperUsers = unlistedKey[string]("super.users", "", Rule{},
		"The principals that have all permissions, separated by semicolons: User:admin;User:CN=broker.")
	AllowEveryoneIfNoACLFound = unlistedKey[bool]("allow.everyone.if.no.acl.found", "false", Rule{},
		"Whether any client may access a resource that has no ACLs.")
	PrincipalBuilderClass = brokerKey[ClassName]("principal.builder.class", "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder", Rule{}, Medium, PerBroker,
		"The Java class that determines the principal of a connection. The broker refuses to start with a custom class.")
	SecurityProviders = brokerKey[string]("security.providers", null, Rule{}, Low, ReadOnly,
		"Java classes that provide security algorithms. If set, TLS listeners fail to start.")
	ConnectionsMaxReauthMs = brokerKey[int64]("connections.max.reauth.ms", "0", Rule{}, Medium, ReadOnly,
		"The time after which a SASL client must reauthenticate, in milliseconds. 0 means never.")
	DelegationTokenSecretKey = brokerKey[Secret]("delegation.token.secret.key", null, Rule{}, Medium, ReadOnly,
		"The secret that signs delegation tokens. It must be the same on all brokers.")
	DelegationTokenMaxLifetimeMs = brokerKey[int64]("delegation.token.max.lifetime.ms", "604800000", atLeast(1), Medium, ReadOnly,
		"The time after which a delegation token cannot be renewed, in milliseconds.")
	DelegationTokenExpiryTimeMs = brokerKey[int64]("delegation.token.expiry.time.ms", "86400000", atLeast(1), Medium, ReadOnly,
		"How long a delegation token is valid without a renewal, in milliseconds.")
	DelegationTokenExpiryCheckIntervalMs = brokerKey[int64]("delegation.token.expiry.check.interval.ms", "3600000", atLeast(1), Low, ReadOnly,
		"How often the broker checks for expired delegation tokens, in milliseconds.")
	SSLClientAuth = brokerKey[string]("ssl.client.auth", "none", oneOf("required", "requested", "none"), Medium, PerBroker,
		"Whether TLS clients must have a certificate: required, requested or none.")
	_ = brokerKey[string]("ssl.protocol", "TLSv1.3", Rule{}, Medium, PerBroker,
		"The newest TLS version that the broker uses.", noEffect)
	SSLEnabledProtocols = brokerKey[[]string]("ssl.enabled.protocols", "TLSv1.2,TLSv1.3", list(), Medium, PerBroker,
		"The TLS versions that the broker accepts.")
	SSLCipherSuites = brokerKey[[]string]("ssl.cipher.suites", "", list(), Medium, PerBroker,
		"The cipher suites that the broker accepts. An empty list selects the platform defaults.")
	SSLProvider = brokerKey[string]("ssl.provider", null, Rule{}, Medium, PerBroker,
		"The Java security provider for TLS. TLS listeners fail to start with any provider other than SunJSSE.")
	SSLKeystoreType = brokerKey[string]("ssl.keystore.type", "JKS", Rule{}, Medium, PerBroker,
		"The format of the key store: JKS, PKCS12 or PEM.")
	SSLKeystoreLocation = brokerKey[string]("ssl.keystore.location", null, Rule{}, Medium, PerBroker,
		"The file that contains this broker's key and certificate, or a directory with tls.key and tls.crt.")
	SSLKeystorePassword = brokerKey[Secret]("ssl.keystore.password", null, Rule{}, Medium, PerBroker,
		"The password for the key store file.")
	SSLKeyPassword = brokerKey[Secret]("ssl.key.password", null, Rule{}, Medium, PerBroker,
		"The password for the private key.")
	SSLKeystoreKey = brokerKey[Secret]("ssl.keystore.key", null, Rule{}, Medium, PerBroker,
		"This broker's private key as PEM text, instead of a file.")
	SSLKeystoreCertificateChain = brokerKey[Secret]("ssl.keystore.certificate.chain", null, Rule{}, Medium, PerBroker,
		"This broker's certificate chain as PEM text, instead of a file.")
	SSLTruststoreType = brokerKey[string]("ssl.truststore.type", "JKS", Rule{}, Medium, PerBroker,
		"The format of the trust store: JKS, PKCS12 or PEM.")
	SSLTruststoreLocation = brokerKey[string]("ssl.truststore.location", null, Rule{}, Medium, PerBroker,
		"The file that contains the trusted certificates.")
	SSLTruststorePassword = brokerKey[Secret]("ssl.truststore.password", null, Rule{}, Medium, PerBroker,
		"The password for the trust store file.")
	SSLTruststoreCertificates = brokerKey[Secret]("ssl.truststore.certificates", null, Rule{}, Medium, PerBroker,
		"The trusted certificates as PEM text, instead of a file.")
	SSLKeyManagerAlgorithm = brokerKey[string]("ssl.keymanager.algorithm", "SunX509", Rule{}, Medium, PerBroker,
		"The Java key manager algorithm. TLS listeners fail to start with any value other than SunX509 or PKIX.")
	SSLTrustManagerAlgorithm = brokerKey[string]("ssl.trustmanager.algorithm", "PKIX", Rule{}, Medium, PerBroker,
		"The Java trust manager algorithm. TLS listeners fail to start with any value other than PKIX or SunX509.")
	SSLEndpointIdentificationAlgorithm = brokerKey[string]("ssl.endpoint.identification.algorithm", "https", Rule{}, Low, PerBroker,
		"How a client verifies the server's host name against its certificate. An empty value disables host name verification.")
	_ = brokerKey[string]("ssl.secure.random.implementation", null, Rule{}, Low, PerBroker,
		"The Java random number generator for TLS.", noEffect)
	SSLEngineFactoryClass = brokerKey[ClassName]("ssl.engine.factory.class", null, Rule{}, Low, PerBroker,
		"A Java class that creates TLS engines. TLS listeners fail to start with a custom class.")
	SSLPrincipalMappingRules = brokerKey[string]("ssl.principal.mapping.rules", "DEFAULT", Rule{}, Low, ReadOnly,
		"Rules that map a certificate's distinguished name to a principal.")
	SSLAllowDNChanges = brokerKey[bool]("ssl.allow.dn.changes", "false", Rule{}, Low, ReadOnly,
		"Whether the certificate's distinguished name can change when the key store is replaced.")
	SSLAllowSANChanges = brokerKey[bool]("ssl.allow.san.changes", "false", Rule{}, Low, ReadOnly,
		"Whether the certificate's alternative names can change when the key store is replaced.")
)
