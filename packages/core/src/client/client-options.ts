/** Settings of a `Client`. */
export interface ClientOptions {
  /**
   * The addresses of some or all members. The client dials no others. It starts with a random one
   * and switches to the leader if the leader's address is listed exactly as in the membership. A
   * name with several DNS records counts as several members, and the client finds their leader.
   * As an exception, a transfer with a chosen member also dials its address in the membership.
   */
  readonly addresses: readonly string[];
  /** The default deadline of a call, including retries. Default: 10,000. */
  readonly requestTimeoutMs?: number;
  /**
   * The timeout for dialing one member; the next member is dialed in parallel well before that.
   * Each dial that times out doubles it, up to eightfold. When a call has had no response for this
   * long, later calls go to the next member. Default: 2,000, about the duration of an election.
   */
  readonly connectTimeoutMs?: number;
  /**
   * The size limit of commands, queries and responses. Must match the nodes' setting, or large
   * responses are not received. Default: 16 MiB.
   */
  readonly maxEntryBytes?: number;
}
