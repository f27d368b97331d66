import { noopLogger } from "@octopii/common";
import type { Clock, Logger, Random, Scheduler, Transport } from "@octopii/interfaces";
import {
  createRpc,
  isRpcError,
  type Method,
  type Rpc,
  type RpcClient,
  type RpcError,
} from "@octopii/rpc";
import { systemClock, systemRandom, systemScheduler } from "@octopii/system";
import { type AdminRequest, adminMethod, validateAdminRequest } from "../protocol/admin-request.js";
import { AdminBase, type ClusterAdmin } from "../protocol/cluster-admin.js";
import { encodePlain } from "../protocol/envelope.js";
import { toCallerError } from "../protocol/error-mapping.js";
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
import {
  CoreError,
  type CoreErrorCode,
  configurationError,
  notBytes,
  validateCommand,
} from "../types/errors.js";
import { isRejection } from "../types/state-machine.js";
import type { NodeStatus } from "../types/status.js";
import { AllAttemptsFailedError, type AttemptResult, race } from "./happy-eyeballs.js";
import { hedged } from "./hedge.js";
import { LeaderSearch } from "./leader-search.js";
import { MemberConnections } from "./member-connections.js";
import { unreachableError } from "./unreachable-error.js";

/** Settings of a {@link Client}. */
export interface ClientOptions {
  /**
   * Where the cluster's members listen; some of them suffice, and no other is dialed. The client begins with one by chance, and turns to the leader
   * where that is listed as the membership spells it.
   */
  readonly addresses: readonly string[];
  /** How long a call waits, retries included, when it does not say. Default 10,000. */
  readonly requestTimeoutMs?: number;
  /**
   * How long to dial one member before it counts as unreachable; the next one is dialed long before. When a call has had no answer for as long,
   * later calls go to the next member, and a query is put to that one as well. Default 2,000, about the time of an election.
   */
  readonly connectTimeoutMs?: number;
  /** The longest command, query and answer: the same as the nodes', or answers that they send do not arrive. Default 16 MiB, as for nodes. */
  readonly maxEntryBytes?: number;
}

/** What a client is made of. */
export interface ClientDependencies {
  /** How to reach the members; it proves who we are. The client closes it. */
  readonly transport: Transport;
  readonly clock?: Clock;
  readonly scheduler?: Scheduler;
  readonly random?: Random;
  readonly logger?: Logger;
}

/** Speaks to a cluster from a program that is not a member of it. */
export interface Client extends ClusterAdmin {
  /**
   * As a node's `propose`. A proposal is sent again by itself only when it certainly did not happen.
   * @throws {CoreError} also `IDENTITY_REFUSED`, at once, if no member accepts who we are, or proves who it is, and none is merely slow.
   */
  propose(command: Uint8Array, options?: CallOptions): Promise<Uint8Array>;
  /** Opens a session, in which each command is applied once, however often it is sent. @throws {CoreError} as {@link Client.propose}. */
  openSession(options?: CallOptions): Promise<Session>;
  /** As a node's `query`, answered by whichever member is reached. */
  query(request: Uint8Array, options?: QueryOptions): Promise<Uint8Array>;
  /** What the member at `address` says of itself. No other member is asked. */
  status(address: string, options?: CallOptions): Promise<NodeStatus>;
  /** As `query`, but of the member at `address` and no other. */
  queryAt(address: string, request: Uint8Array, options?: QueryOptions): Promise<Uint8Array>;
  /** Has the member at `address` take a snapshot now and compact its log behind it. @returns the index that it holds. */
  snapshotAt(address: string, options?: CallOptions): Promise<number>;
  /** Closes the connections and the transport; what is pending settles with an error. Repeating the call gives the same promise. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

const requestTimeoutMsDefault = 10_000;
const connectTimeoutMsDefault = 2_000;
const entryBytesMaxDefault = 16 * 1024 * 1024;

/** How long one member is dialed before the next is dialed as well. Source: RFC 8305 section 8. */
const connectionAttemptDelayMs = 250;

/** What is left out of a frame for the envelope. */
const envelopeBytes = 64 * 1024;

/**
 * Makes a client; it connects at the first call.
 * @throws {CoreError} `CONFIGURATION_INVALID`, listing every problem of the options at once.
 */
export function createClient(options: ClientOptions, provided: ClientDependencies): Client {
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
  readonly #pauses: RetryTimers;
  readonly #rpc: Rpc;
  readonly #connections: MemberConnections;
  readonly #search: LeaderSearch;
  /** Position in the addresses of the member to ask next: the leader once it is found, else the one that served last. */
  #preferred: number;
  #closing: Promise<void> | null = null;

  constructor(options: ClientOptions, provided: ClientDependencies) {
    super();
    this.#options = options;
    this.#transport = provided.transport;
    this.#clock = provided.clock ?? systemClock;
    this.#scheduler = provided.scheduler ?? systemScheduler;
    this.#pauses = new RetryTimers(this.#scheduler);
    const maxFrameBytes = (options.maxEntryBytes ?? entryBytesMaxDefault) + envelopeBytes;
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
    const { addresses, connectTimeoutMs = connectTimeoutMsDefault } = options;
    this.#connections = new MemberConnections(provided.transport, this.#rpc, connectTimeoutMs);
    this.#search = new LeaderSearch(addresses, this.#clock, (address) =>
      this.status(address, { timeoutMs: connectTimeoutMs }),
    );
    // Many clients with the same list begin at different members.
    this.#preferred = (provided.random ?? systemRandom).uint32() % options.addresses.length;
  }

  propose(command: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    const refusal = validateCommand(command, this.#options.maxEntryBytes ?? entryBytesMaxDefault);
    if (refusal !== null) return Promise.reject(refusal);
    return this.#callAny(proposeMethod, encodePlain(command), this.#attempts(options));
  }

  openSession(options: CallOptions = {}): Promise<Session> {
    const { maxEntryBytes = entryBytesMaxDefault, requestTimeoutMs = requestTimeoutMsDefault } =
      this.#options;
    const host = {
      clock: this.#clock,
      pauses: this.#pauses,
      requestTimeoutMs,
      validateCommand: (command: Uint8Array) => validateCommand(command, maxEntryBytes),
      send: (bytes: Uint8Array, limits: CallOptions) =>
        this.#callAny(proposeMethod, bytes, this.#attempts(limits)),
      query: (request: Uint8Array, limits: QueryOptions) => this.query(request, limits),
    };
    return openSession(host, options);
  }

  query(request: Uint8Array, options: QueryOptions = {}): Promise<Uint8Array> {
    const misuse = notBytes("A query", request);
    if (misuse !== null) return Promise.reject(misuse);
    const method = options.consistency === "stale" ? staleQueryMethod : queryMethod;
    const attempts = this.#attempts(options);
    return hedged((onSilence) => this.#callAny(method, request, attempts, true, onSilence));
  }

  status(address: string, options: CallOptions = {}): Promise<NodeStatus> {
    return this.#callOne(address, statusMethod, undefined, options);
  }

  queryAt(address: string, request: Uint8Array, options: QueryOptions = {}): Promise<Uint8Array> {
    const misuse = notBytes("A query", request);
    if (misuse !== null) return Promise.reject(misuse);
    const method = options.consistency === "stale" ? staleQueryMethod : queryMethod;
    return this.#callOne(address, method, request, options);
  }

  snapshotAt(address: string, options: CallOptions = {}): Promise<number> {
    return this.#callOne(address, snapshotMethod, undefined, options);
  }

  protected operate(request: AdminRequest, options: CallOptions): Promise<void> {
    const problem = validateAdminRequest(request);
    if (problem !== null)
      return Promise.reject(new CoreError("OCTOPII_CORE_CHANGE_REJECTED", problem));
    return this.#callAny(adminMethod, { request, forwarded: false }, this.#attempts(options));
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #callOne<Request, Response>(
    address: string,
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const attempts = this.#attempts(options);
    return attempts.once(async () => {
      const { value } = this.#liveAt(address) ?? (await this.#reach([address], attempts));
      return value.call(method, request, attempts.options);
    });
  }

  #callAny<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    attempts: RetryContext,
    harmless = false,
    onSilence?: () => void,
  ): Promise<Response> {
    let halted = 0;
    return attempts.run(async () => {
      const { addresses, connectTimeoutMs = connectTimeoutMsDefault } = this.#options;
      const first = this.#preferred;
      const reached =
        this.#liveAt(addresses[first] as string) ?? (await this.#reachFrom(first, attempts));
      const chosen = (first + reached.position) % addresses.length;
      this.#preferred = chosen;
      // A machine that has lost power closes no connection, and the transport takes as long to notice as a call may last.
      const patience = this.#scheduler.setTimer(connectTimeoutMs, () => {
        this.#turnFrom(chosen);
        if (addresses.length > 1) onSilence?.();
      });
      try {
        const response = await reached.value.call(method, request, attempts.options);
        // Stale reads need no leader, and are better spread.
        if (method.name !== staleQueryMethod.name && this.#search.isDue)
          void this.#turnToLeader(chosen);
        return response;
      } catch (error) {
        // A rejection is a result: the member has served.
        if (isRejection(toCallerError(error))) throw error;
        this.#search.avoid(addresses[chosen] as string);
        // Whatever went wrong there, the next attempt goes to another member.
        this.#turnFrom(chosen);
        halted = isHalted(error) ? halted + 1 : 0;
        // Every member in turn: waiting does not help, an operator has to.
        if (halted >= addresses.length) throw toHaltedError(error as RpcError);
        throw error;
      } finally {
        patience.cancel();
      }
    }, harmless);
  }

  #turnFrom(position: number): void {
    if (this.#preferred === position)
      this.#preferred = (position + 1) % this.#options.addresses.length;
  }

  async #turnToLeader(served: number): Promise<void> {
    const { addresses } = this.#options;
    const leader = await this.#search.from(addresses[served] as string);
    if (leader !== null && this.#preferred === served) this.#preferred = addresses.indexOf(leader);
  }

  #liveAt(address: string): AttemptResult<RpcClient> | null {
    this.#checkOpen();
    const value = this.#connections.live(address);
    return value === null ? null : { value, position: 0 };
  }

  /** The first of all members that can be reached, from the one at `first` on. */
  async #reachFrom(first: number, attempts: RetryContext): Promise<AttemptResult<RpcClient>> {
    const { addresses } = this.#options;
    let dialed = 0;
    try {
      return await this.#reach(
        [...addresses.slice(first), ...addresses.slice(0, first)],
        attempts,
        () => dialed++,
      );
    } catch (error) {
      // The time of a call may suffice for a few dials only: the next call begins with those whose turn has not come.
      if (this.#preferred === first) this.#preferred = (first + dialed) % addresses.length;
      throw error;
    }
  }

  /** The first of some members that can be reached. */
  async #reach(
    addresses: readonly string[],
    attempts: RetryContext,
    onDial: () => void = () => undefined,
  ): Promise<AttemptResult<RpcClient>> {
    const dials = addresses.map((address) => () => {
      onDial();
      return this.#connections.dial(address);
    });
    try {
      return await race(dials, this.#scheduler, { connectionAttemptDelayMs, ...attempts.options });
    } catch (error) {
      this.#checkOpen();
      if (!(error instanceof AllAttemptsFailedError)) throw error;
      const unreached = addresses.map((address, i) => ({ address, failure: error.failures[i] }));
      throw unreachableError(unreached, this.#connections.wasAccepted);
    }
  }

  #checkOpen(): void {
    if (this.#closing !== null) throw closed();
  }

  #attempts(options: CallOptions): RetryContext {
    return new RetryContext(
      this.#clock,
      this.#pauses,
      options,
      this.#options.requestTimeoutMs ?? requestTimeoutMsDefault,
    );
  }

  async #close(): Promise<void> {
    this.#pauses.end(closed());
    await this.#rpc.close({ timeoutMs: 0 });
    await this.#transport.close();
  }
}

const closed = (): CoreError => new CoreError("OCTOPII_CORE_NOT_RUNNING", "The client was closed.");

const isHalted = (error: unknown): boolean =>
  isRpcError(error) && error.details?.code === ("OCTOPII_CORE_HALTED" satisfies CoreErrorCode);

function toHaltedError(error: RpcError): CoreError {
  return new CoreError("OCTOPII_CORE_HALTED", error.message, {
    outcome: error.outcome,
    cause: error,
  });
}
