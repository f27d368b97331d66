import { AdaptiveDialer, getIdentityRejection, HappyEyeballs } from "@octopii/common";
import type { Clock, ConnectionClose, Random, Scheduler, Transport } from "@octopii/interfaces";
import type { ConnectionClient } from "../connection/client.js";
import { isRpcError } from "../errors.js";
import { noBytes, pingMethod } from "../frames/frame-format.js";
import type { Rpc } from "../rpc.js";
import { type CheckResult, ConnectionCheck } from "./connection-check.js";
import { ServerList } from "./server-list.js";
import { unreachableError } from "./unreachable-error.js";

/**
 * The first retry delay: short compared with a restart or an election, long compared with a call.
 */
export const minBackoffMs = 50;

/** An established connection to one server. */
export interface Link {
  readonly address: string;
  readonly client: ConnectionClient;
  readonly check: ConnectionCheck;
  /**
   * The calls that `abandon` leaves running, identified by their response promises: unary calls
   * with the `address` option, and those that the policy's `waitsForSilentServer` selects.
   */
  readonly keptCalls: WeakSet<object>;
  /** The response promises of the calls that `leaveIfFrozen` may retry on another server. */
  readonly movableCalls: WeakSet<object>;
  isPinging: boolean;
  isAbandoned: boolean;
  /** When the last successful call was sent, or null if there was none. */
  usedAt: number | null;
  /** The number of successful calls and PROGRESS frames. It grows while a server is only slow. */
  responses: number;
  close: ConnectionClose | null;
}

/** The options and dependencies of a {@link ConnectionPool}. */
export interface PoolSettings {
  readonly transport: Transport;
  readonly rpc: Rpc;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly addresses: readonly string[];
  readonly loadBalancing: "pick-first" | "round-robin";
  readonly connectTimeoutMs: number;
  readonly maxBackoffMs: number;
  readonly maxTimeoutMs: number;
  /** Aborts when the channel's `close()` is called. */
  readonly closing: AbortSignal;
}

/** Starts an operation and returns a function that stops it. */
export type StartOperation<Value> = (
  resolve: (value: Value) => void,
  reject: (error: unknown) => void,
) => () => void;

interface Backoff {
  /**
   * Repeats the result of the last dial: its error, or its closed connection, on which a call fails
   * locally with the reason.
   */
  readonly replay: () => Promise<Link>;
  readonly failures: number;
  readonly until: number;
}

/**
 * A channel's connections, and the address to use next.
 *
 * New calls to an address share one connection, its dial and its backoff. With a backoff only per
 * call, a busy client would dial a restarting server continuously. A call with the `address` option
 * is "pinned": it uses only that address, and ignores the backoff.
 *
 * Closing a connection makes the outcome of its running calls unknown. To leave a server, the pool
 * therefore "retires" the connection, which gets no new calls and closes once it is idle.
 */
export class ConnectionPool {
  preferred: string;
  readonly #settings: PoolSettings;
  readonly #servers: ServerList;
  readonly #dialer: AdaptiveDialer;
  readonly #links = new Map<string, Link>();
  /** Connections that get no new calls, and close when their calls have ended. */
  readonly #retired = new Set<Link>();
  readonly #dials = new Map<string, Promise<Link>>();
  readonly #backoffs = new Map<string, Backoff>();
  /** When each address may be used again after it was abandoned or, with round robin, failed. */
  readonly #skippedUntil = new Map<string, number>();
  readonly #moveListeners = new Set<() => void>();
  /** Whether any server has ever accepted a connection. */
  #wasAccepted = false;
  /** The index of the server that round robin tried last. */
  #turn: number;

  constructor(settings: PoolSettings) {
    this.#settings = settings;
    this.#dialer = new AdaptiveDialer(settings);
    const { addresses, random } = settings;
    this.#servers = new ServerList(addresses, settings, {
      onRemoved: (record, name) => this.#onRemoved(record, name),
      release: (record) => this.#release(record),
    });
    // A random start spreads clients with the same list across the servers.
    this.#turn = random.uint32() % addresses.length;
    this.preferred = addresses[this.#turn] as string;
  }

  /** Returns the open connection to `pinned`, or else the one for the next call. */
  find(pinned: string | undefined): Link | undefined {
    if (pinned !== undefined || this.#settings.loadBalancing === "pick-first")
      return this.#links.get(pinned ?? this.preferred);
    return this.#rotate() ?? this.#links.get(this.preferred);
  }

  /** Returns the next usable connection, and dials the unconnected servers that it passes. */
  #rotate(): Link | undefined {
    this.#servers.poll();
    const { servers } = this.#servers;
    for (let tried = 0; tried < servers.length; tried += 1) {
      this.#turn = (this.#turn + 1) % servers.length;
      const address = servers[this.#turn] as string;
      if (this.#isSkipped(address)) continue;
      const link = this.#links.get(address);
      if (link !== undefined) return link;
      if (!this.#dials.has(address)) this.#getLink(address, false).catch(() => this.#skip(address));
    }
    return undefined;
  }

  #skip(address: string): void {
    const { clock, connectTimeoutMs } = this.#settings;
    this.#skippedUntil.set(address, clock.now() + connectTimeoutMs);
  }

  #isSkipped(address: string): boolean {
    const until = this.#skippedUntil.get(address);
    return until !== undefined && this.#settings.clock.now() < until;
  }

  /** The configured addresses, and the records of each name that has several. */
  get addresses(): readonly string[] {
    return this.#servers.addresses;
  }

  /**
   * The connections to report to `onSlow`. A policy reacts with a call to the address, which cannot
   * use a retired connection. A closing server may ignore the new dial, and the policy would then
   * abandon calls that are about to finish. Retired connections are therefore omitted.
   */
  get links(): Iterable<Link> {
    return this.#links.values();
  }

  /** Prefers `address`, and wakes the calls that are waiting to connect or retry. */
  moveTo(address: string): void {
    if (this.preferred === address) return;
    this.preferred = address;
    for (const listener of [...this.#moveListeners]) listener();
  }

  /** Calls `listener` on {@link moveTo}. Returns a function that removes it. */
  onMove(listener: () => void): () => void {
    this.#moveListeners.add(listener);
    return () => void this.#moveListeners.delete(listener);
  }

  /** Implements `Channel.abandon`. */
  abandon(address: string, reason: string): void {
    this.#skip(address);
    this.failOverFrom(address);
    for (const link of [...this.#links.values(), ...this.#retired]) {
      if (link.address !== address) continue;
      link.isAbandoned = true;
      for (const call of [...link.client.pendingCalls])
        if (!link.keptCalls.has(call.response)) link.client.abandon(call, reason);
      this.#retire(link, "abandoned");
    }
  }

  cancelStreams(): void {
    for (const { client } of [...this.#links.values(), ...this.#retired]) client.cancelStreams();
  }

  #isCurrent(link: Link): boolean {
    return this.#links.get(link.address) === link;
  }

  /** Frees the address of `link` for a new connection, and lets its running calls finish. */
  #retire(link: Link, reason: string): void {
    if (!this.#isCurrent(link)) return;
    this.#links.delete(link.address);
    this.#retired.add(link);
    void closeWhenIdle(link.client, reason);
  }

  /**
   * A frozen server keeps its connections open, so round robin would return to it after each skip.
   * A ping distinguishes it from a slow handler. Without a response, the connection is retired, and
   * the server gets calls again only after a new handshake. Calls that are unsafe to repeat keep
   * waiting, because the server may resume.
   */
  async leaveIfFrozen(link: Link): Promise<void> {
    const { loadBalancing, connectTimeoutMs, maxTimeoutMs, closing: signal } = this.#settings;
    if (loadBalancing === "pick-first" || link.isPinging) return;
    const { client, responses } = link;
    const timeoutMs = Math.min(connectTimeoutMs, maxTimeoutMs);
    link.isPinging = true;
    const isSilent = await client.callEncoded(pingMethod, noBytes, { timeoutMs, signal }).then(
      () => false,
      (error: unknown) => isRpcError(error, "OCTOPII_RPC_DEADLINE_EXCEEDED"),
    );
    link.isPinging = false;
    if (!isSilent || link.responses > responses) return;
    const hasOtherServer = this.#servers.servers.some(
      (one) => one !== link.address && this.#links.has(one),
    );
    if (!hasOtherServer) return;
    this.#retire(link, "no response to a ping");
    const reason = `The server did not respond to a ping within ${timeoutMs} ms.`;
    for (const call of [...client.pendingCalls])
      if (link.movableCalls.has(call.response)) client.abandon(call, reason);
  }

  #onCheckFailed(link: Link, result: CheckResult): void {
    if (result === "silent") this.failOverFrom(link.address);
    this.#retire(link, "no response to a ping");
  }

  #onServerClosing(link: Link): void {
    if (!this.#isCurrent(link)) return;
    this.#retire(link, "the server is closing");
    // On QUIC, a dial to a server that has stopped listening gets no response, so the next call
    // would wait for it in vain. Prefer the next address now.
    this.failOverFrom(link.address);
    this.#paceRedial(link, () => Promise.reject(new Error("The server is closing.")));
  }

  /**
   * A server may accept connections only to close them. Each dial then succeeds, so the pool would
   * dial in a loop. A connection that ends without a successful call therefore counts as a failed
   * dial, and only one that had such a call resets the backoff.
   */
  #paceRedial(link: Link, replay: Backoff["replay"]): void {
    if (link.usedAt !== null) this.#backoffs.delete(link.address);
    else this.#backOff(link.address, replay);
  }

  /** Prefers a later address, unless another call has already moved on from `address`. */
  failOverFrom(address: string, steps = 1): void {
    const { addresses } = this;
    if (this.#settings.loadBalancing === "round-robin") this.#skip(address);
    if (this.preferred !== address) return;
    this.#servers.refresh(address);
    const at = (addresses.indexOf(address) + steps) % addresses.length;
    const order = [...addresses.slice(at), ...addresses.slice(0, at)];
    this.preferred = order.find((one) => !this.#isSkipped(one)) ?? (order[0] as string);
  }

  /** Returns the jittered delay after a number of consecutive failures. */
  getBackoffMs(failures: number): number {
    const { maxBackoffMs, random } = this.#settings;
    const limitMs = Math.min(maxBackoffMs, minBackoffMs * 2 ** (failures - 1));
    // Removes up to half of the delay at random, so that clients do not all retry together.
    return Math.ceil(limitMs * (1 - random.uint32() / 2 ** 33));
  }

  /** Connects to `pinned`, or else to the first reachable address from the preferred one on. */
  connect(pinned: string | undefined, timeoutMs: number): StartOperation<Link> {
    const { addresses } = this;
    const { scheduler } = this.#settings;
    const first = this.preferred;
    const at = addresses.indexOf(first);
    const order =
      pinned === undefined ? [...addresses.slice(at), ...addresses.slice(0, at)] : [pinned];
    const dials = order.map((address) => () => this.#getLink(address, pinned !== undefined));
    return (resolve, reject) =>
      happyEyeballs(dials, scheduler, timeoutMs, ({ winner, failures }) => {
        if (winner !== null) {
          // DNS may have dropped the address during the dial.
          if (pinned === undefined && this.addresses.includes(winner.address))
            this.preferred = winner.address;
          return resolve(winner);
        }
        // A short deadline may allow only a few dials. Start the next call with the other
        // addresses.
        if (pinned === undefined) this.failOverFrom(first, failures.length);
        const servers = order.map((address, i) => ({ address, failure: failures[i] }));
        reject(unreachableError(servers, this.#wasAccepted));
      });
  }

  #getLink(address: string, isPinned: boolean): Promise<Link> {
    const known = this.#links.get(address) ?? this.#dials.get(address);
    if (known !== undefined) return Promise.resolve(known);
    const backoff = this.#backoffs.get(address);
    if (!isPinned && backoff !== undefined && this.#settings.clock.now() < backoff.until)
      return backoff.replay();
    const dial = this.#dial(address).finally(() => this.#dials.delete(address));
    this.#dials.set(address, dial);
    return dial;
  }

  async #dial(address: string): Promise<Link> {
    const { rpc, clock } = this.#settings;
    const dialedAt = clock.now();
    this.#servers.refresh(address);
    try {
      const connection = await this.#dialer.connect(address);
      const client = rpc.client(connection) as ConnectionClient;
      const onFailure = (result: CheckResult): void => this.#onCheckFailed(link, result);
      const link: Link = {
        address,
        client,
        check: new ConnectionCheck(client, dialedAt, this.#settings, onFailure),
        keptCalls: new WeakSet(),
        movableCalls: new WeakSet(),
        isPinging: false,
        isAbandoned: false,
        usedAt: null,
        responses: 0,
        close: null,
      };
      this.#wasAccepted = true;
      this.#links.set(address, link);
      client.onServerClosing = () => this.#onServerClosing(link);
      client.onServerReading = () => {
        link.responses += 1;
      };
      void connection.closed.then((close) => {
        link.close = close;
        this.#retired.delete(link);
        if (!this.#isCurrent(link)) return;
        this.#links.delete(address);
        this.#paceRedial(link, () => Promise.resolve(link));
      });
      return link;
    } catch (error) {
      // A backoff would repeat an identity rejection even after the certificate was renewed. Calls
      // do not retry that error, so it needs no backoff.
      if (getIdentityRejection(error) === null) this.#backOff(address, () => Promise.reject(error));
      throw error;
    }
  }

  /** Round robin leaves a server that DNS no longer lists. Pick-first uses it until it fails. */
  #onRemoved(record: string, name: string): void {
    if (this.#settings.loadBalancing === "pick-first") return;
    if (this.preferred === record) this.preferred = name;
    const retire = (link: Link | undefined): void => {
      if (link !== undefined) this.#retire(link, "removed from DNS");
    };
    retire(this.#links.get(record));
    this.#dials.get(record)?.then(retire, () => undefined);
    // A connection that was dialed by name may lead to the same server. A running dial of the name
    // is kept, because it uses the new records.
    retire(this.#links.get(name));
  }

  /** Forgets an address, unless it is in use. Returns whether it did. */
  #release(address: string): boolean {
    if (address === this.preferred || this.#links.has(address)) return false;
    this.#backoffs.delete(address);
    this.#skippedUntil.delete(address);
    this.#dialer.forget(address);
    return true;
  }

  #backOff(address: string, replay: Backoff["replay"]): void {
    const { clock } = this.#settings;
    if (!this.addresses.includes(address)) return;
    const failures = (this.#backoffs.get(address)?.failures ?? 0) + 1;
    const until = clock.now() + this.getBackoffMs(failures);
    this.#backoffs.set(address, { replay, failures, until });
  }
}

/**
 * Closes a connection once it has no pending call. A call that selected the connection earlier may
 * start during the wait. Closing would make its outcome unknown, so the check is repeated.
 */
async function closeWhenIdle(client: ConnectionClient, reason: string): Promise<void> {
  const listResponses = () => Array.from(client.pendingCalls, (call) => call.response);
  do {
    await Promise.allSettled(listResponses());
  } while (listResponses().length > 0);
  client.connection.close(0, reason);
}

/** The result of {@link happyEyeballs}. */
interface Race<Value> {
  /** The value of the first attempt that succeeded; null if all failed or the timeout expired. */
  readonly winner: Value | null;
  /** One item per started attempt: its error, or `undefined` if it has not failed. */
  readonly failures: readonly unknown[];
}

/**
 * Runs {@link HappyEyeballs} until an attempt succeeds, all have failed or the timeout expires.
 * @returns A function that stops the race without calling `onDone`.
 */
function happyEyeballs<Value>(
  starts: readonly (() => Promise<Value>)[],
  scheduler: Scheduler,
  timeoutMs: number,
  onDone: (race: Race<Value>) => void,
): () => void {
  const failures: unknown[] = [];
  let isStopped = false;
  const deadline = scheduler.setTimer(timeoutMs, () => finish(null));
  const attempts: HappyEyeballs<() => Promise<Value>> = new HappyEyeballs(
    starts,
    scheduler,
    (start, index) => {
      failures.push(undefined);
      start().then(finish, (error: unknown) => {
        if (isStopped) return;
        failures[index] = error;
        if (attempts.fail()) finish(null);
      });
    },
  );
  const stop = (): void => {
    isStopped = true;
    attempts.stop();
    deadline.cancel();
  };
  const finish = (winner: Value | null): void => {
    if (isStopped) return;
    stop();
    onDone({ winner, failures });
  };
  attempts.startNext();
  return stop;
}
