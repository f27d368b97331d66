import {
  anything,
  arrayOf,
  aString,
  between,
  checkArgument,
  checkDependencies,
  checkOptions,
  integer,
  noopLogger,
  type Rules,
  rule,
  withMethods,
} from "@octopii/common";
import type { Clock, Logger, Random, Scheduler, Transport } from "@octopii/interfaces";
import {
  createRpc,
  type Method,
  type Rpc,
  type CallOptions as RpcCallOptions,
  type RpcClient,
} from "@octopii/rpc";
import { systemClock, systemRandom, systemScheduler } from "@octopii/system";
import { type AdminRequest, adminMethod, validateAdminRequest } from "../protocol/admin-request.js";
import { AdminBase, type ClusterAdmin } from "../protocol/cluster-admin.js";
import { encodePlain } from "../protocol/envelope.js";
import {
  proposeMethod,
  queryMethod,
  snapshotMethod,
  staleQueryMethod,
  statusMethod,
} from "../protocol/methods.js";
import { maxCallTimeoutMs, RetryContext } from "../protocol/retry.js";
import { RetryTimers } from "../protocol/retry-timers.js";
import { openSession, type Session } from "../protocol/session.js";
import { isAddress } from "../types/address.js";
import type { CallOptions, QueryOptions } from "../types/call-options.js";
import { CoreError, configurationError, validateCommand } from "../types/errors.js";
import type { NodeStatus } from "../types/status.js";
import {
  findClientLimitError,
  findHaltedError,
  findSlowQueryError,
  isCausedByRequest,
  toUnavailable,
} from "./call-errors.js";
import { AllAttemptsFailedError, type AttemptResult, happyEyeballs } from "./happy-eyeballs.js";
import { IdleProbe } from "./idle-probe.js";
import { LeaderSearch } from "./leader-search.js";
import { MemberConnections } from "./member-connections.js";
import { unreachableError } from "./unreachable-error.js";
import { watchSilence } from "./watch-silence.js";
import { withHedging } from "./with-hedging.js";

const optionRules: Rules<ClientOptions> = {
  addresses: anything,
  requestTimeoutMs: between(0, Number.MAX_SAFE_INTEGER),
  connectTimeoutMs: between(1, maxCallTimeoutMs),
  maxEntryBytes: integer(1),
};
const aTransport = withMethods("a transport", "connect", "close");
const anAddress = rule("host:port", (value) => isAddress(value, 1));

/** Settings of a {@link Client}. */
export interface ClientOptions {
  /**
   * The addresses of some or all members. The client dials no others. It starts with a random one
   * and switches to the leader if the leader's address is listed exactly as in the membership.
   */
  readonly addresses: readonly string[];
  /** The default deadline of a call, including retries. Default: 10,000. */
  readonly requestTimeoutMs?: number;
  /**
   * The timeout for dialing one member; the next member is dialed in parallel well before that.
   * When a call has had no response for this long, later calls go to the next member, and a query
   * with the `hedge` option is also sent there. Default: 2,000, about the duration of an election.
   */
  readonly connectTimeoutMs?: number;
  /**
   * The size limit of commands, queries and responses. Must match the nodes' setting, or large
   * responses are not received. Default: 16 MiB.
   */
  readonly maxEntryBytes?: number;
}

/** The objects that a client uses. Only `transport` is required. */
export interface ClientDependencies {
  /** Connects to the members and authenticates the client. The client closes it. */
  readonly transport: Transport;
  readonly clock?: Clock;
  readonly scheduler?: Scheduler;
  readonly random?: Random;
  readonly logger?: Logger;
}

/** A cluster client for programs that are not members. Create one with {@link createClient}. */
export interface Client extends ClusterAdmin {
  /**
   * Like `Node.propose`. Retries automatically only if the command was certainly not applied.
   * @throws {CoreError} also `IDENTITY_REJECTED`, without retrying, if authentication fails in
   *   either direction and no member may just be slow.
   */
  propose(command: Uint8Array, options?: CallOptions): Promise<Uint8Array>;
  /**
   * Opens a session, in which a command is applied only once even if it is retried.
   * @throws {CoreError} as {@link Client.propose}.
   */
  openSession(options?: CallOptions): Promise<Session>;
  /**
   * Like `Node.query`, served by any reachable member. Without the `hedge` option, a query that has
   * run for `connectTimeoutMs` is not repeated on another member.
   */
  query(request: Uint8Array, options?: QueryOptions): Promise<Uint8Array>;
  /** Returns the status of the member at `address`. */
  status(address: string, options?: CallOptions): Promise<NodeStatus>;
  /** Like `query`, but served only by the member at `address`. */
  queryAt(address: string, request: Uint8Array, options?: QueryOptions): Promise<Uint8Array>;
  /**
   * Makes the member at `address` take a snapshot and compact its log.
   * @returns The last index included in the snapshot.
   */
  snapshotAt(address: string, options?: CallOptions): Promise<number>;
  /**
   * Closes the connections and the transport. Pending calls reject. Repeated calls return the same
   * promise.
   */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

const defaultRequestTimeoutMs = 10_000;
const defaultConnectTimeoutMs = 2_000;
const defaultMaxEntryBytes = 16 * 1024 * 1024;

/** How long to dial one member before also dialing the next (RFC 8305 §8). */
const connectionAttemptDelayMs = 250;

/** Extra space in a frame for the headers around a command. */
const envelopeBytes = 64 * 1024;

/**
 * Creates a client. It connects on the first call.
 * @throws {CoreError} `CONFIGURATION_INVALID`, listing every invalid option.
 */
export function createClient(options: ClientOptions, provided: ClientDependencies): Client {
  checkOptions("createClient()", options, optionRules);
  checkArgument("createClient()", "options.addresses", options?.addresses, arrayOf(aString));
  checkDependencies("createClient()", provided, { transport: aTransport });
  checkArgument("createClient()", "dependencies.transport", provided?.transport, aTransport);
  const problems: string[] = [];
  if (options.addresses.length === 0) problems.push("addresses must name at least one member");
  for (const address of options.addresses)
    if (!isAddress(address, 1)) problems.push(`${address} is not host:port`);
  if (problems.length > 0) throw configurationError(problems);
  return new ClusterClient(options, provided);
}

class ClusterClient extends AdminBase implements Client {
  readonly #options: ClientOptions;
  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #retryTimers: RetryTimers;
  readonly #rpc: Rpc;
  readonly #connections: MemberConnections;
  readonly #search: LeaderSearch;
  readonly #probe: IdleProbe;
  /**
   * The index in `addresses` of the member to call next: the leader if known, otherwise the last
   * one that responded.
   */
  #preferred: number;
  #closing: Promise<void> | null = null;

  constructor(options: ClientOptions, provided: ClientDependencies) {
    super();
    this.#options = options;
    this.#transport = provided.transport;
    this.#clock = provided.clock ?? systemClock;
    this.#scheduler = provided.scheduler ?? systemScheduler;
    this.#retryTimers = new RetryTimers(this.#scheduler);
    const maxFrameBytes = (options.maxEntryBytes ?? defaultMaxEntryBytes) + envelopeBytes;
    const dependencies = {
      clock: this.#clock,
      scheduler: this.#scheduler,
      logger: provided.logger ?? noopLogger,
    };
    const limits = {
      maxFrameBytes,
      maxQueuedBytes: 4 * maxFrameBytes,
      maxInboundBytes: 4 * maxFrameBytes,
      maxTimeoutMs: maxCallTimeoutMs,
    };
    this.#rpc = createRpc(dependencies, limits);
    const { addresses, connectTimeoutMs = defaultConnectTimeoutMs } = options;
    this.#connections = new MemberConnections(provided.transport, this.#rpc, connectTimeoutMs);
    this.#probe = new IdleProbe(connectTimeoutMs);
    this.#search = new LeaderSearch(addresses, this.#clock, (address) =>
      this.status(address, { timeoutMs: connectTimeoutMs }),
    );
    // A random start spreads clients with the same list across the members.
    this.#preferred = (provided.random ?? systemRandom).uint32() % options.addresses.length;
  }

  propose(command: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    const rejection = validateCommand(command, this.#options.maxEntryBytes ?? defaultMaxEntryBytes);
    if (rejection !== null) return Promise.reject(rejection);
    return this.#callAny(proposeMethod, encodePlain(command), this.#createRetryContext(options));
  }

  openSession(options: CallOptions = {}): Promise<Session> {
    const { maxEntryBytes = defaultMaxEntryBytes, requestTimeoutMs = defaultRequestTimeoutMs } =
      this.#options;
    const host = {
      clock: this.#clock,
      retryTimers: this.#retryTimers,
      requestTimeoutMs,
      validateCommand: (command: Uint8Array) => validateCommand(command, maxEntryBytes),
      send: (bytes: Uint8Array, limits: CallOptions) =>
        this.#callAny(proposeMethod, bytes, this.#createRetryContext(limits)),
      query: (request: Uint8Array, limits: QueryOptions) => this.query(request, limits),
    };
    return openSession(host, options);
  }

  query(request: Uint8Array, options: QueryOptions = {}): Promise<Uint8Array> {
    const invalid = this.#validateQuery(request);
    if (invalid !== null) return Promise.reject(invalid);
    const method = options?.consistency === "stale" ? staleQueryMethod : queryMethod;
    const attempts = this.#createRetryContext(options);
    if (options?.hedge !== true) return this.#callAny(method, request, attempts, true);
    return withHedging((onHedgeDelay) =>
      this.#callAny(method, request, attempts, true, onHedgeDelay),
    );
  }

  status(address: string, options: CallOptions = {}): Promise<NodeStatus> {
    return this.#callOne(address, statusMethod, undefined, options);
  }

  queryAt(address: string, request: Uint8Array, options: QueryOptions = {}): Promise<Uint8Array> {
    const invalid = this.#validateQuery(request);
    if (invalid !== null) return Promise.reject(invalid);
    const method = options?.consistency === "stale" ? staleQueryMethod : queryMethod;
    return this.#callOne(address, method, request, options);
  }

  snapshotAt(address: string, options: CallOptions = {}): Promise<number> {
    return this.#callOne(address, snapshotMethod, undefined, options);
  }

  protected operate(request: AdminRequest, options: CallOptions): Promise<void> {
    const problem = validateAdminRequest(request);
    if (problem !== null)
      return Promise.reject(new CoreError("OCTOPII_CORE_CHANGE_REJECTED", problem));
    return this.#callAny(
      adminMethod,
      { request, forwarded: false },
      this.#createRetryContext(options),
    );
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #validateQuery(request: Uint8Array): Error | null {
    return validateCommand(
      request,
      this.#options.maxEntryBytes ?? defaultMaxEntryBytes,
      "The query",
    );
  }

  #callOne<Request, Response>(
    address: string,
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const attempts = this.#createRetryContext(options);
    return attempts.once(async () => {
      checkArgument("Invalid call", "address", address, anAddress);
      const { value } = this.#getConnected(address) ?? (await this.#connect([address], attempts));
      try {
        return await value.call(method, request, toRpcOptions(attempts));
      } catch (error) {
        throw (await findClientLimitError(error, value.connection, this.#scheduler)) ?? error;
      }
    });
  }

  #callAny<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    attempts: RetryContext,
    idempotent = false,
    onHedgeDelay?: () => void,
  ): Promise<Response> {
    let refusals = 0;
    return attempts.run(async () => {
      const { addresses, connectTimeoutMs = defaultConnectTimeoutMs } = this.#options;
      const first = this.#preferred;
      const reached =
        this.#getConnected(addresses[first] as string) ??
        (await this.#connectFrom(first, attempts));
      const chosen = (first + reached.position) % addresses.length;
      this.#preferred = chosen;
      // A machine that loses power closes no connections, and the transport may take a whole call's
      // deadline to notice.
      const { connection } = reached.value;
      const sentAt = this.#clock.now();
      const hedgeTimer = watchSilence(this.#scheduler, connection, connectTimeoutMs, () => {
        this.#failOverFrom(chosen);
        if (addresses.length > 1) onHedgeDelay?.();
      });
      const runsOnce = idempotent && onHedgeDelay === undefined;
      try {
        if (runsOnce && addresses.length > 1 && this.#probe.isDue(reached.value, sentAt))
          await this.#probe.run(reached.value, attempts.options);
        const response = await reached.value.call(method, request, toRpcOptions(attempts));
        this.#probe.record(reached.value, sentAt);
        // Stale reads need no leader and are best spread across the members.
        if (method.name !== staleQueryMethod.name && this.#search.isDue)
          void this.#switchToLeader(chosen);
        return response;
      } catch (error) {
        if (isCausedByRequest(error)) throw error;
        this.#search.avoid(addresses[chosen] as string);
        // After any other error, the next attempt goes to another member.
        this.#failOverFrom(chosen);
        const refusal =
          findHaltedError(error) ??
          (await findClientLimitError(error, connection, this.#scheduler));
        refusals = refusal === null ? 0 : refusals + 1;
        // Stop once every member has halted or is full.
        if (refusal !== null) throw refusals < addresses.length ? toUnavailable(refusal) : refusal;
        const isSlow = this.#clock.now() - sentAt >= connectTimeoutMs;
        if (runsOnce && isSlow) throw findSlowQueryError(error) ?? error;
        throw error;
      } finally {
        hedgeTimer.cancel();
      }
    }, idempotent);
  }

  #failOverFrom(position: number): void {
    if (this.#preferred === position)
      this.#preferred = (position + 1) % this.#options.addresses.length;
  }

  async #switchToLeader(served: number): Promise<void> {
    const { addresses } = this.#options;
    const leader = await this.#search.findLeader(addresses[served] as string);
    if (leader !== null && this.#preferred === served) this.#preferred = addresses.indexOf(leader);
  }

  #getConnected(address: string): AttemptResult<RpcClient> | null {
    this.#checkOpen();
    const value = this.#connections.live(address);
    return value === null ? null : { value, position: 0 };
  }

  /** Connects to the first reachable member, starting at index `first`. */
  async #connectFrom(first: number, attempts: RetryContext): Promise<AttemptResult<RpcClient>> {
    const { addresses } = this.#options;
    let dialed = 0;
    try {
      return await this.#connect(
        [...addresses.slice(first), ...addresses.slice(0, first)],
        attempts,
        () => dialed++,
      );
    } catch (error) {
      // A short deadline may allow only a few dials. Start the next call with the members not yet
      // tried.
      if (this.#preferred === first) this.#preferred = (first + dialed) % addresses.length;
      throw error;
    }
  }

  /** Connects to the first reachable one of `addresses`. */
  async #connect(
    addresses: readonly string[],
    attempts: RetryContext,
    onDial: () => void = () => undefined,
  ): Promise<AttemptResult<RpcClient>> {
    const dials = addresses.map((address) => () => {
      onDial();
      return this.#connections.dial(address);
    });
    try {
      return await happyEyeballs(dials, this.#scheduler, {
        connectionAttemptDelayMs,
        ...attempts.options,
      });
    } catch (error) {
      this.#checkOpen();
      if (!(error instanceof AllAttemptsFailedError)) throw error;
      const members = addresses.map((address, i) => ({ address, failure: error.failures[i] }));
      throw unreachableError(members, this.#connections.wasAccepted);
    }
  }

  #checkOpen(): void {
    if (this.#closing !== null) throw closed();
  }

  #createRetryContext(options: CallOptions): RetryContext {
    return new RetryContext(
      this.#clock,
      this.#retryTimers,
      options,
      this.#options.requestTimeoutMs ?? defaultRequestTimeoutMs,
    );
  }

  async #close(): Promise<void> {
    this.#retryTimers.close(closed());
    await this.#rpc.close({ timeoutMs: 0 });
    await this.#transport.close();
  }
}

const closed = (): CoreError => new CoreError("OCTOPII_CORE_NOT_RUNNING", "The client is closed.");

function toRpcOptions({ options, stateMachine }: RetryContext): RpcCallOptions {
  return stateMachine === undefined ? options : { ...options, metadata: { stateMachine } };
}
