package config

// The keys of SASL.
var (
	SASLEnabledMechanisms = brokerKey[[]string]("sasl.enabled.mechanisms", "GSSAPI", list(), Medium, PerBroker,
		"The SASL mechanisms that clients may use.")
	SASLMechanismInterBrokerProtocol = brokerKey[string]("sasl.mechanism.inter.broker.protocol", "GSSAPI", Rule{}, Medium, PerBroker,
		"The SASL mechanism for connections between brokers.")
	BootstrapUsers = unlistedKey[Secret]("blumfeld.bootstrap.users", null, Rule{},
		"SCRAM users for the first start, as for `kafka-storage format --add-scram`: `SCRAM-SHA-256=[name=admin,password=secret]`, with spaces between entries. Each name is stored only once.")
	SASLJAASConfig = brokerKey[Secret]("sasl.jaas.config", null, Rule{}, Medium, PerBroker,
		"Login modules and their options in JAAS form. The key needs a listener and a mechanism as its prefix.")
	SASLClientCallbackHandlerClass = brokerKey[ClassName]("sasl.client.callback.handler.class", null, Rule{}, Medium, ReadOnly,
		"A Java class that handles SASL callbacks of clients. Any other class than Kafka's own stops the start.")
	SASLServerCallbackHandlerClass = brokerKey[ClassName]("sasl.server.callback.handler.class", null, Rule{}, Medium, ReadOnly,
		"A Java class that handles the SASL callbacks of a mechanism on the server. Any other class than Kafka's own stops the start.")
	SASLServerMaxReceiveSize = brokerKey[int]("sasl.server.max.receive.size", "524288", Rule{}, Medium, ReadOnly,
		"The largest message that the broker accepts from a client before its authentication, in bytes.")
	SASLLoginClass = brokerKey[ClassName]("sasl.login.class", null, Rule{}, Medium, ReadOnly,
		"A Java class for the login. Any other class than Kafka's own stops the start.")
	SASLLoginCallbackHandlerClass = brokerKey[ClassName]("sasl.login.callback.handler.class", null, Rule{}, Medium, ReadOnly,
		"A Java class that handles callbacks during the login. Any other class than Kafka's own stops the start.")
	_ = brokerKey[int]("sasl.login.connect.timeout.ms", null, Rule{}, Low, ReadOnly,
		"How long a connection to the identity provider may take, in milliseconds.", noEffect)
	_ = brokerKey[int]("sasl.login.read.timeout.ms", null, Rule{}, Low, ReadOnly,
		"How long a response of the identity provider may take, in milliseconds.", noEffect)
	_ = brokerKey[int64]("sasl.login.retry.backoff.ms", "100", Rule{}, Low, ReadOnly,
		"The time before the first retry of a failed login, in milliseconds. It grows with each failure.", noEffect)
	_ = brokerKey[int64]("sasl.login.retry.backoff.max.ms", "10000", Rule{}, Low, ReadOnly,
		"The longest time between two login attempts, in milliseconds.", noEffect)
	_ = brokerKey[float64]("sasl.login.refresh.window.factor", "0.8", Rule{}, Medium, PerBroker,
		"The part of a credential's lifetime after which the broker renews it, between 0.5 and 1.", noEffect)
	_ = brokerKey[float64]("sasl.login.refresh.window.jitter", "0.05", Rule{}, Medium, PerBroker,
		"The broker delays the renewal of a credential by a random time. This value is the maximum of the delay, as a part of the credential's lifetime, between 0 and 0.25.", noEffect)
	_ = brokerKey[int16]("sasl.login.refresh.min.period.seconds", "60", Rule{}, Medium, PerBroker,
		"The minimum time before the broker renews a credential, in seconds.", noEffect)
	_ = brokerKey[int16]("sasl.login.refresh.buffer.seconds", "300", Rule{}, Medium, PerBroker,
		"If possible, the broker renews a credential at least this time before the credential expires, in seconds.", noEffect)
	KerberosServiceName = brokerKey[string]("sasl.kerberos.service.name", null, Rule{}, Medium, PerBroker,
		"The name in the Kerberos principal of the brokers.")
	_ = brokerKey[string]("sasl.kerberos.kinit.cmd", "/usr/bin/kinit", Rule{}, Medium, PerBroker,
		"The path of the Kerberos command kinit.", noEffect)
	_ = brokerKey[float64]("sasl.kerberos.ticket.renew.window.factor", "0.8", Rule{}, Medium, PerBroker,
		"The part of a ticket's lifetime after which the broker renews it.", noEffect)
	_ = brokerKey[float64]("sasl.kerberos.ticket.renew.jitter", "0.05", Rule{}, Medium, PerBroker,
		"The broker delays the renewal of a ticket by a random time. This value is the maximum of the delay, as a part of the ticket's lifetime.", noEffect)
	_ = brokerKey[int64]("sasl.kerberos.min.time.before.relogin", "60000", Rule{}, Medium, PerBroker,
		"The minimum time between two Kerberos logins, in milliseconds.", noEffect)
	KerberosRules = brokerKey[[]string]("sasl.kerberos.principal.to.local.rules", "DEFAULT", list(), Medium, PerBroker,
		"Rules that turn a Kerberos principal into a short name. The first matching rule applies.")
	OAuthTokenEndpointURL = brokerKey[string]("sasl.oauthbearer.token.endpoint.url", null, Rule{}, Medium, ReadOnly,
		"The source of tokens: a URL of the identity provider or a file.")
	OAuthJWKSEndpointURL = brokerKey[string]("sasl.oauthbearer.jwks.endpoint.url", null, Rule{}, Medium, ReadOnly,
		"The source of the identity provider's keys: a URL or a file.")
	OAuthJWKSEndpointRefreshMs = brokerKey[int64]("sasl.oauthbearer.jwks.endpoint.refresh.ms", "3600000", Rule{}, Low, ReadOnly,
		"How often the broker fetches the identity provider's keys, in milliseconds.")
	_ = brokerKey[int64]("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", "100", Rule{}, Low, ReadOnly,
		"The time before the first retry of a failed fetch of keys, in milliseconds.", noEffect)
	_ = brokerKey[int64]("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", "10000", Rule{}, Low, ReadOnly,
		"The longest time between two attempts to fetch keys, in milliseconds.", noEffect)
	OAuthJWTRetrieverClass = brokerKey[ClassName]("sasl.oauthbearer.jwt.retriever.class", "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever", Rule{}, Medium, ReadOnly,
		"The Java class that fetches tokens. Any other class than Kafka's own stops the start.")
	OAuthJWTValidatorClass = brokerKey[ClassName]("sasl.oauthbearer.jwt.validator.class", "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", Rule{}, Medium, ReadOnly,
		"The Java class that validates tokens. Any other class than Kafka's own stops the start.")
	OAuthExpectedAudience = brokerKey[[]string]("sasl.oauthbearer.expected.audience", "", list(), High, ReadOnly,
		"The accepted audiences. A token must be for one of them.")
	OAuthExpectedIssuer = brokerKey[string]("sasl.oauthbearer.expected.issuer", null, Rule{}, High, ReadOnly,
		"The accepted issuer of tokens.")
	OAuthAllowUnverifiedAudience = brokerKey[bool]("sasl.oauthbearer.allow.unverified.audience", "false", Rule{}, Medium, ReadOnly,
		"Whether the broker accepts tokens for any audience. This is not secure.")
	OAuthAllowUnverifiedIssuer = brokerKey[bool]("sasl.oauthbearer.allow.unverified.issuer", "false", Rule{}, Medium, ReadOnly,
		"Whether the broker accepts tokens from any issuer. This is not secure.")
	OAuthClockSkewSeconds = brokerKey[int]("sasl.oauthbearer.clock.skew.seconds", "30", Rule{}, Low, ReadOnly,
		"The allowed difference between the clocks of the identity provider and this broker, in seconds.")
	OAuthScope = brokerKey[string]("sasl.oauthbearer.scope", null, Rule{}, Medium, ReadOnly,
		"The scope in a request for a token.")
	_ = brokerKey[string]("sasl.oauthbearer.scope.claim.name", "scope", Rule{}, Low, ReadOnly,
		"The name of the claim in a token that contains the scope.", noEffect)
	OAuthSubClaimName = brokerKey[string]("sasl.oauthbearer.sub.claim.name", "sub", Rule{}, Low, ReadOnly,
		"The name of the claim in a token that contains the subject.")
	OAuthClientID = brokerKey[string]("sasl.oauthbearer.client.credentials.client.id", null, Rule{}, Medium, ReadOnly,
		"The client id in a request for a token.")
	OAuthClientSecret = brokerKey[Secret]("sasl.oauthbearer.client.credentials.client.secret", null, Rule{}, Medium, ReadOnly,
		"The secret of the client id.")
	_ = brokerKey[string]("sasl.oauthbearer.assertion.algorithm", "RS256", oneOfFold("ES256", "RS256"), Medium, ReadOnly,
		"The algorithm that signs an assertion: RS256 or ES256.", noEffect)
	_ = brokerKey[string]("sasl.oauthbearer.assertion.claim.aud", null, Rule{}, Medium, ReadOnly,
		"The audience claim of assertions that this broker creates.", noEffect)
	_ = brokerKey[string]("sasl.oauthbearer.assertion.claim.iss", null, Rule{}, Medium, ReadOnly,
		"The issuer claim of assertions that this broker creates.", noEffect)
	_ = brokerKey[string]("sasl.oauthbearer.assertion.claim.sub", null, Rule{}, Medium, ReadOnly,
		"The subject claim of assertions that this broker creates.", noEffect)
	_ = brokerKey[int]("sasl.oauthbearer.assertion.claim.exp.seconds", "300", between(0, 86400), Low, ReadOnly,
		"How long an assertion that this broker creates is valid, in seconds.", noEffect)
	_ = brokerKey[int]("sasl.oauthbearer.assertion.claim.nbf.seconds", "60", between(0, 3600), Low, ReadOnly,
		"How long before its creation an assertion is already valid, in seconds.", noEffect)
	_ = brokerKey[bool]("sasl.oauthbearer.assertion.claim.jti.include", "false", Rule{}, Medium, ReadOnly,
		"Whether assertions that this broker creates have a unique id.", noEffect)
	_ = brokerKey[string]("sasl.oauthbearer.assertion.file", null, Rule{}, Medium, ReadOnly,
		"A file with an assertion from another source.", noEffect)
	_ = brokerKey[string]("sasl.oauthbearer.assertion.private.key.file", null, Rule{}, Medium, ReadOnly,
		"A PEM file with the private key that signs assertions.", noEffect)
	_ = brokerKey[Secret]("sasl.oauthbearer.assertion.private.key.passphrase", null, Rule{}, Medium, ReadOnly,
		"The passphrase of the private key for assertions.", noEffect)
	_ = brokerKey[string]("sasl.oauthbearer.assertion.template.file", null, Rule{}, Medium, ReadOnly,
		"A file with headers and claims for each assertion.", noEffect)
)
