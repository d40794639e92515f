export interface Options {
  /** Each topic has the format of Blumfeld's flag --topic, for example "orders:6" or "prices:3,cleanup.policy=compact". */
  topics?: string[]
  /** The path or file URL of a cluster file, as for the flag --init. */
  init?: string | URL
  /** Properties of the broker, for example { 'auto.create.topics.enable': false }. */
  properties?: Record<string, string | number | boolean>
  /** Starts the broker with the flag --secure: clients need TLS, SCRAM and rights. The options users and acls imply this. */
  secure?: boolean
  /** A password for each name. */
  users?: Record<string, string>
  /** Each ACL has the words of `blumfeld acl add`, for example "shop producer topic:orders". */
  acls?: string[]
}

export interface Fault {
  /** Resolves when the rule has applied, or rejects after 30 seconds. */
  wait(): Promise<void>
  /** Ends the rule early. It must still have applied. */
  remove(): Promise<void>
}

export interface Broker {
  /** The address for clients: host:port. */
  readonly address: string
  /** The URL of the schema registry. It begins with https for a secure broker. */
  readonly registryUrl: string
  /** For a secure broker: the file with the certificate that clients must trust, as PEM. */
  readonly caFile?: string
  /** For a secure broker: the file with the properties of a Java client for the user admin, who may do everything. */
  readonly adminConfig?: string
  /** Adds a rule with the words of `blumfeld fault add`: "redeliver --group billing". Quotes work as in a shell. */
  fault(rule: string): Promise<Fault>
  /** Removes the rules, and rejects if one has never applied. reset, stop and the end of the process do this too. */
  endFaults(): Promise<void>
  /** Returns the broker to its state after the start, like `blumfeld reset`. */
  reset(): Promise<void>
  /** Ends the broker and deletes its data. Without a call of stop, the broker ends with the process. */
  stop(): Promise<void>
}

/** Starts a real Kafka broker on a free port. The package contains the broker, so a test needs no container. */
export function startBroker(options?: Options): Promise<Broker>
