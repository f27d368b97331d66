import {
  AdaptiveDialer,
  getErrorMessage,
  linkSignals,
  orAborted,
  sleep,
  toAbortError,
} from "@octopii/common";
import type { Connection, NodeId, Timer } from "@octopii/interfaces";
import type { Channel } from "@octopii/rpc/channel";
import { tooManyClientsCode } from "../network/transport/close-codes.ts";
import { statusMethod } from "../protocol/methods.ts";
import { maxCallTimeoutMs } from "../protocol/retry.ts";
import { CoreError, isCoreError } from "../types/errors.ts";
import type { NodeStatus } from "../types/status.ts";
import type { ClientContext } from "./client-context.ts";

/** How long an unused connection stays open, so that a series of transfers needs one handshake. */
const idleMs = 1_000;
const retryDelayMs = 100;
/** The round trips of a handshake on TCP: its own, that of TLS, and the transport's hello. */
const handshakeRoundTrips = 3;

/** A connection, which may still be opening, and the number of transfers that need it. */
interface Link {
  readonly opening: Promise<Connection>;
  users: number;
  idleTimer: Timer | null;
  /** The wall time at which the last transfer ended. */
  releasedAt: number;
}

/** One transfer's use of a connection. */
interface Lease {
  readonly connection: Connection;
  /** @param isSuspect - Whether the connection may be dead. Later transfers then dial again. */
  release(isSuspect: boolean): void;
}

/**
 * The connections of a client's transfers. They use the client's transport, but not the connections
 * of its calls: on TCP a command would wait behind a file's data, and the channel closes its
 * connection to a member that has lost the leader, which a transfer does not need.
 */
export class LaneConnections {
  readonly #channel: Channel;
  readonly #context: ClientContext;
  readonly #dialer: AdaptiveDialer;
  /** By member ID, or by address if any member will do. */
  readonly #links = new Map<NodeId | string, Link>();
  readonly #closing = new AbortController();
  #status: Promise<NodeStatus | null> | null = null;
  /** How long the last status request took. */
  #statusMs = 0;

  constructor(channel: Channel, context: ClientContext) {
    this.#channel = channel;
    this.#context = context;
    this.#dialer = new AdaptiveDialer({ ...context, scheduler: context.idleScheduler });
  }

  /** Connects to `member`, and retries for `timeoutMs` while it is unreachable or unknown. */
  async acquire(member: NodeId | "any", timeoutMs: number, signal?: AbortSignal): Promise<Lease> {
    const { scheduler } = this.#context;
    const waiting = new AbortController();
    const unlink = linkSignals(waiting, signal, this.#closing.signal);
    let cause: CoreError | undefined;
    const deadline = scheduler.setTimer(Math.min(timeoutMs, maxCallTimeoutMs), () => {
      const target = member === "any" ? "any member" : `node ${member}`;
      const reason = cause?.message ?? "There was no response. Check that it is running.";
      const message = `Cannot start a transfer with ${target} within ${timeoutMs} ms. ${reason}`;
      waiting.abort(new CoreError("OCTOPII_UNAVAILABLE", message, { cause }));
    });
    try {
      for (;;) {
        waiting.signal.throwIfAborted();
        try {
          return await this.#attempt(member, waiting.signal);
        } catch (error) {
          waiting.signal.throwIfAborted();
          if (!isCoreError(error)) throw error;
          if (error.code !== "OCTOPII_UNAVAILABLE" && error.code !== "OCTOPII_TIMEOUT") throw error;
          cause = error;
        }
        await sleep(scheduler, retryDelayMs, waiting.signal);
      }
    } catch (error) {
      throw error === signal?.reason ? toAbortError(error) : error;
    } finally {
      deadline.cancel();
      unlink();
    }
  }

  /** @throws {CoreError} `TOO_MANY_CLIENTS` if the member closed `connection` for that reason. */
  async checkAdmitted(connection: Connection): Promise<void> {
    // A closing connection fails its streams one turn before it reports why.
    const close = await Promise.race([
      connection.closed,
      new Promise<null>((resolve) => this.#context.scheduler.nextTurn(() => resolve(null))),
    ]);
    if (close?.by !== "remote" || close.code !== tooManyClientsCode) return;
    const message = `Node ${connection.peer.nodeId} has too many clients (${close.reason}), and a transfer needs its own connection. Close unused clients, or raise maxClients.`;
    throw new CoreError("OCTOPII_TOO_MANY_CLIENTS", message);
  }

  /** Rejects current and later calls of `acquire`. The connections close with the transport. */
  close(error: CoreError): void {
    this.#closing.abort(error);
    for (const [key, link] of this.#links) this.#forget(key, link);
  }

  async #attempt(member: NodeId | "any", signal: AbortSignal): Promise<Lease> {
    this.#status ??= this.#requestStatus().finally(() => {
      this.#status = null;
    });
    const status = await orAborted(this.#status, signal);
    signal.throwIfAborted();
    const key = member === "any" ? this.#channel.preferredAddress : member;
    const addresses = typeof key === "string" ? [key] : this.#listAddresses(key, status);
    const link = this.#find(key) ?? this.#add(key, this.#dial(member, addresses));
    link.users += 1;
    link.idleTimer?.cancel();
    const release = (isSuspect: boolean): void => this.#release(key, link, isSuspect);
    try {
      return { connection: await orAborted(link.opening, signal), release };
    } catch (error) {
      release(false);
      throw error;
    }
  }

  /**
   * Besides returning the membership, the call moves the channel to a member that responds, and
   * reports a rejected certificate. Returns null if `authorize` denies it, since the same function
   * may still permit the transfer.
   */
  async #requestStatus(): Promise<NodeStatus | null> {
    const { clock, connectTimeoutMs } = this.#context;
    const startedAt = clock.now();
    // Longer than a dial, so that the error says why the dial failed.
    const timeoutMs = Math.min(2 * connectTimeoutMs, maxCallTimeoutMs);
    try {
      return await this.#channel.call(statusMethod, undefined, { idempotent: true, timeoutMs });
    } catch (error) {
      if (isCoreError(error, "OCTOPII_PERMISSION_DENIED")) return null;
      throw error;
    } finally {
      this.#statusMs = clock.now() - startedAt;
    }
  }

  /** Returns the addresses at which `member` may be. */
  #listAddresses(member: NodeId, status: NodeStatus | null): readonly string[] {
    const { addresses } = this.#channel;
    // A node that waits to be added knows no members.
    if (status === null || status.members.length === 0) return addresses;
    const address = status.members.find(({ id }) => id === member)?.address;
    if (address === undefined) {
      const ids = status.members.map(({ id }) => id).join(", ");
      const message = `It is not a member, according to node ${status.id}. Use one of ${ids}.`;
      throw new CoreError("OCTOPII_UNAVAILABLE", message);
    }
    if (address === null) return addresses;
    // Behind NAT or a tunnel, the client reaches a member at another address than its peers do.
    return addresses.includes(address) ? [address] : [address, ...addresses];
  }

  /** Dials all `addresses`, and keeps the first connection whose certificate is `member`'s. */
  async #dial(member: NodeId | "any", addresses: readonly string[]): Promise<Connection> {
    // On a slow link, the channel has already spent a part of the deadline on a dial that was too
    // short. The status request has measured the link, so this dial need not repeat that.
    const expectedMs = handshakeRoundTrips * this.#statusMs;
    let isFound = false;
    const dials = addresses.map(async (address) => {
      const connection = await this.#dialer.connect(address, expectedMs);
      const { nodeId, name } = connection.peer;
      if (isFound || nodeId === null || (member !== "any" && nodeId !== member)) {
        connection.close(0, "not needed");
        throw new Error(`${address} belongs to ${name}.`);
      }
      isFound = true;
      return connection;
    });
    try {
      return await Promise.any(dials);
    } catch (cause) {
      const reasons = (cause as AggregateError).errors.map((error) => getErrorMessage(error));
      throw new CoreError("OCTOPII_UNAVAILABLE", reasons.join(" "), { cause });
    }
  }

  /**
   * Timers stop while the machine is suspended, so an unused connection can outlast `idleMs` by
   * hours, and the member has then dropped it. Only the wall clock shows that.
   */
  #find(key: NodeId | string): Link | undefined {
    const link = this.#links.get(key);
    if (link === undefined || link.users > 0) return link;
    if (this.#context.clock.wallTime() - link.releasedAt <= idleMs) return link;
    this.#close(key, link);
    return undefined;
  }

  #add(key: NodeId | string, opening: Promise<Connection>): Link {
    const link: Link = { opening, users: 0, idleTimer: null, releasedAt: 0 };
    this.#links.set(key, link);
    const forget = (): void => this.#forget(key, link);
    opening.then((connection) => connection.closed).then(forget, forget);
    return link;
  }

  #forget(key: NodeId | string, link: Link): void {
    link.idleTimer?.cancel();
    if (this.#links.get(key) === link) this.#links.delete(key);
  }

  #release(key: NodeId | string, link: Link, isSuspect: boolean): void {
    if (isSuspect) this.#forget(key, link);
    link.users -= 1;
    if (link.users > 0) return;
    const { clock, idleScheduler } = this.#context;
    link.releasedAt = clock.wallTime();
    if (this.#links.get(key) !== link) this.#close(key, link);
    else link.idleTimer = idleScheduler.setTimer(idleMs, () => this.#close(key, link));
  }

  #close(key: NodeId | string, link: Link): void {
    this.#forget(key, link);
    // A failed dial leaves nothing to close.
    link.opening.then((connection) => connection.close(0, "idle")).catch(() => undefined);
  }
}
