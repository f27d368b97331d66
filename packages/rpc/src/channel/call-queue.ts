import { type DeadlineEntry, DeadlineQueue, getErrorMessage, onAbort } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import { isRpcError, RpcError } from "../errors.js";
import {
  type ConnectionPool,
  type Link,
  minBackoffMs,
  type PoolSettings,
} from "./connection-pool.js";

const maxWaitingCalls = 131_072;
const maxWaitingBytes = 256 * 1024 * 1024;
/**
 * How many calls dial on their own. Each runs its own timers and retries, and thousands would keep
 * the process too busy to complete the handshake that they wait for. A call that waits for a
 * `ConnectionCheck` counts too, because it dials if the check fails.
 */
const maxDialingCalls = 64;
/** How often the queue checks for a failover. A connection reports its own room at once. */
const pollMs = 10;

/** A unary call that needs room on a connection. */
export interface WaitingCall {
  readonly bytes: number;
  readonly remainingMs: number;
  /** Whether the call found a ready connection. Otherwise it waits for one until its deadline. */
  readonly isConnected: boolean;
  readonly signal: AbortSignal | undefined;
  /** Whether the call keeps waiting after a round of dials has failed. */
  readonly mayRetry: boolean;
}

interface Entry extends DeadlineEntry {
  deadline: number;
  readonly call: WaitingCall;
  readonly stopListening: () => void;
  readonly resolve: (link: Link) => void;
  readonly reject: (error: unknown) => void;
}

/** Whether there is a connection, and it is not being checked. */
export function isReady(link: Link | undefined): boolean {
  return link !== undefined && link.check.running === null;
}

/**
 * The unary calls that wait for room on a connection, or in a burst for the connection itself.
 *
 * They belong to no connection yet. If they did, each would have to fail, dial and retry on its own
 * after a failover, which blocks the process for seconds. The queue dials once for all of them.
 *
 * Calls start in order, and wait for room for at most half of their time. Under lasting overload,
 * every call would otherwise be sent just before its deadline, and the server would work only on
 * calls that time out.
 */
export class CallQueue {
  /** The number of unary calls that dial on their own. */
  dialingCalls = 0;
  readonly #maxDialingCalls: number;
  readonly #pool: ConnectionPool;
  readonly #settings: PoolSettings;
  readonly #deadlines: DeadlineQueue;
  readonly #entries = new Set<Entry>();
  /** The entries that have not seen a connection yet. */
  readonly #unconnected = new Set<Entry>();
  /** Kept between calls, because a new iterator steps over all of the Set's deleted items. */
  #cursor: Iterator<Entry> | null = null;
  #first: Entry | null = null;
  #bytes = 0;
  #timer: Timer | null = null;
  #isDue = false;
  #dial: { readonly address: string; readonly stop: () => void } | null = null;
  /** The last round of dials, if it failed and there has been no connection since. */
  #outage: { readonly error: unknown; readonly attempts: number; readonly at: number } | null =
    null;

  /** @param closed - Rejects the waiting calls when it aborts. */
  constructor(
    pool: ConnectionPool,
    settings: PoolSettings,
    closed: AbortSignal,
    maxOutboundCalls: number,
  ) {
    // The dialing calls go first, so all of them must fit on the connection.
    this.#maxDialingCalls = Math.min(maxDialingCalls, maxOutboundCalls);
    this.#pool = pool;
    this.#settings = settings;
    this.#deadlines = new DeadlineQueue(settings.clock, settings.scheduler);
    onAbort(closed, (reason) => {
      for (const entry of this.#entries) this.#fail(entry, reason);
    });
  }

  /** Whether a request of this size must wait instead of using `link`, or instead of dialing. */
  blocks(link: Link | undefined, bytes: number): boolean {
    if (this.#entries.size > 0) return true;
    if (!isReady(link) && this.dialingCalls >= this.#maxDialingCalls) return true;
    return link !== undefined && !link.client.hasRoom(bytes);
  }

  /** Resolves with a connection on which room is reserved. The caller must release that room. */
  wait(call: WaitingCall): Promise<Link> {
    const { clock, scheduler } = this.#settings;
    const { size } = this.#entries;
    return new Promise((resolve, reject) => {
      if (call.signal?.aborted) return reject(call.signal.reason);
      if (size >= maxWaitingCalls || (size > 0 && this.#bytes + call.bytes > maxWaitingBytes)) {
        const message = `The request was not sent: ${size} calls with ${this.#bytes} bytes are already waiting, and at most ${maxWaitingCalls} calls or 256 MiB may. Make fewer calls at once.`;
        const error = new RpcError("RESOURCE_EXHAUSTED", message, { outcome: "failed" });
        // If the caller retried in the same turn, the queue would never drain.
        return scheduler.nextTurn(() => reject(error));
      }
      const entry: Entry = {
        call,
        deadline: clock.now() + call.remainingMs / (call.isConnected ? 2 : 1),
        heapIndex: -1,
        expire: () => this.#fail(entry, this.#createExpiryError(entry)),
        stopListening: onAbort(call.signal, (reason) => this.#fail(entry, reason)),
        resolve,
        reject,
      };
      this.#entries.add(entry);
      if (!call.isConnected) this.#unconnected.add(entry);
      this.#deadlines.add(entry);
      this.#bytes += call.bytes;
      if (size > 0) return;
      this.#timer = scheduler.setTimer(pollMs, this.#poll);
      this.#watchClients();
      this.#scheduleAdvance();
    });
  }

  readonly #poll = (): void => {
    this.#timer = this.#settings.scheduler.setTimer(pollMs, this.#poll);
    this.#advance();
  };

  /** Waits for the next turn, so that the calls that replace a batch of responses share a write. */
  readonly #scheduleAdvance = (): void => {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#settings.scheduler.nextTurn(() => {
      this.#isDue = false;
      this.#advance();
    });
  };

  #watchClients(): void {
    for (const { client } of this.#pool.links) client.onRoom = this.#scheduleAdvance;
  }

  #advance(): void {
    if (this.#entries.size === 0) return;
    this.#watchClients();
    // With round robin, each `find` returns the next server, which may have room.
    let fullLinks = 0;
    while (this.#entries.size > 0 && fullLinks < this.#pool.addresses.length) {
      const link = this.#pool.find(undefined);
      if (link === undefined) return this.#connect();
      if (isReady(link)) this.#onConnected();
      if (link.client.hasRoom(this.#getFirst().call.bytes) && this.#isChecked(link)) {
        fullLinks = 0;
        this.#startFirst(link);
      } else fullLinks += 1;
    }
  }

  /** The process may have been paused while the calls waited. Starts a check if one is due. */
  #isChecked({ check }: Link): boolean {
    if (check.running === null && check.isDue(this.#settings.clock.now())) void check.run();
    return check.running === null;
  }

  /** Starts the wait for room of the calls that have so far waited for a connection. */
  #onConnected(): void {
    this.#stopDial();
    this.#outage = null;
    if (this.#unconnected.size === 0) return;
    const now = this.#settings.clock.now();
    for (const entry of this.#unconnected) {
      this.#deadlines.remove(entry);
      entry.deadline = (now + entry.deadline) / 2;
      this.#deadlines.add(entry);
    }
    this.#unconnected.clear();
  }

  #getFirst(): Entry {
    this.#cursor ??= this.#entries.values();
    this.#first ??= this.#cursor.next().value as Entry;
    return this.#first;
  }

  #startFirst(link: Link): void {
    const entry = this.#getFirst();
    this.#remove(entry);
    // The timer is late if the event loop is busy.
    if (this.#settings.clock.now() > entry.deadline)
      return entry.reject(this.#createExpiryError(entry));
    link.client.reserve(entry.call.bytes);
    entry.resolve(link);
  }

  #connect(): void {
    const { clock, maxTimeoutMs } = this.#settings;
    const address = this.#pool.preferred;
    if (this.#dial?.address === address) return;
    if (this.#outage !== null && clock.now() < this.#outage.at + minBackoffMs) return;
    this.#stopDial();
    const stop = this.#pool.connect(undefined, maxTimeoutMs)(
      (link) => this.#onDialed(link, address),
      (error) => this.#onUnreachable(error),
    );
    this.#dial = { address, stop };
  }

  #onDialed(link: Link, preferred: string): void {
    this.#dial = null;
    // During a backoff, the pool returns a closed connection. One call fails on it, and thereby
    // moves the others to the next server.
    if (link.close !== null) return this.#startFirst(link);
    if (link.client.hasRoom(this.#getFirst().call.bytes)) return this.#scheduleAdvance();
    // If a dial is slow, the pool returns to the open connection of the server that it has left. A
    // full one gets no new call that could detect its silence again, so keep dialing.
    if (this.#pool.addresses.includes(preferred)) this.#pool.preferred = preferred;
  }

  #onUnreachable(error: unknown): void {
    const attempts = (this.#outage?.attempts ?? 0) + 1;
    const isFinal = !isRpcError(error, "OCTOPII_RPC_UNAVAILABLE");
    this.#dial = null;
    this.#outage = { error, attempts, at: this.#settings.clock.now() };
    for (const entry of this.#entries)
      if (isFinal || !entry.call.mayRetry) this.#fail(entry, error);
  }

  #stopDial(): void {
    this.#dial?.stop();
    this.#dial = null;
  }

  #createExpiryError(entry: Entry): RpcError {
    if (this.#outage === null && this.#unconnected.has(entry)) {
      const message = `Cannot reach ${this.#pool.preferred}: no response before the timeout.`;
      return new RpcError("UNAVAILABLE", message, { outcome: "failed" });
    }
    if (this.#outage === null) {
      const message =
        "The request was not sent: it waited for half of its timeout behind earlier calls. Make fewer calls at once, or raise timeoutMs.";
      return new RpcError("RESOURCE_EXHAUSTED", message, { outcome: "failed" });
    }
    const { error: cause, attempts } = this.#outage;
    const message = `No server was available while the call waited behind earlier ones: ${getErrorMessage(cause)}`;
    return new RpcError("UNAVAILABLE", message, {
      outcome: "failed",
      cause,
      details: { attempts },
    });
  }

  #fail(entry: Entry, error: unknown): void {
    // An iterator that does not advance keeps the Set's discarded tables alive.
    this.#cursor = null;
    this.#remove(entry);
    entry.reject(error);
  }

  #remove(entry: Entry): void {
    this.#first = null;
    this.#entries.delete(entry);
    this.#unconnected.delete(entry);
    this.#deadlines.remove(entry);
    this.#bytes -= entry.call.bytes;
    entry.stopListening();
    if (this.#entries.size > 0) return;
    this.#deadlines.release();
    this.#timer?.cancel();
    this.#stopDial();
    this.#cursor = null;
    this.#outage = null;
    for (const { client } of this.#pool.links) client.onRoom = null;
  }
}
