import { toAbortError } from "@octopii/common";
import type { Clock, Connection, NodeId } from "@octopii/interfaces";
import type { RaftMember } from "@octopii/raft-server/internal";
import { isLaneError, type LaneError } from "@octopii/shipping-lane";
import type { CallOptions } from "../types/call-options.ts";
import { CoreError, isCoreError } from "../types/errors.ts";

/** Looks up the current connections to a member. */
export type ConnectedPeers = Pick<RaftMember["peers"], "connectionTo" | "bulkTo">;

/** Repeats an attempt while it fails with `UNAVAILABLE`, until the timeout or an abort. */
interface RetryContext {
  readonly limits: { readonly timeoutMs: number };
  run<Result>(attempt: () => Promise<Result>): Promise<Result>;
}

/** The node, as {@link LaneRoutes} sees it. */
interface LaneRoutesOwner {
  readonly id: NodeId;
  readonly clock: Clock;
  /** @throws {CoreError} `CLOSED` */
  getPeers(): ConnectedPeers;
  /** @throws {CoreError} `UNAVAILABLE` unless `id` is a member. */
  checkMember(id: NodeId): void;
  createRetryContext(options: CallOptions): RetryContext;
}

interface RouteOptions {
  readonly connectTimeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The connections to a member. */
interface Route {
  readonly member: NodeId;
  /** The main connection, which also carries Raft's heartbeats. It normally uses QUIC. */
  readonly shared: Connection;
  /** A second connection over TCP, which is faster for large data. Null if there is none. */
  readonly bulk: ReturnType<ConnectedPeers["bulkTo"]>;
}

type Transfer<Result> = (connection: Connection) => Promise<Result>;

/** How often a transfer resumes on a new shared connection before it fails. */
const maxReroutes = 3;

/** The errors of a fetch that another member cannot avoid. */
const localCodes: readonly LaneError["code"][] = [
  "OCTOPII_LANE_STORAGE_FAILED",
  "OCTOPII_LANE_NAME_INVALID",
];

/** Chooses the connections on which a node's transfers run. */
export class LaneRoutes {
  readonly #owner: LaneRoutesOwner;

  constructor(owner: LaneRoutesOwner) {
    this.#owner = owner;
  }

  /** Waits until `member` is a connected member. */
  find(member: NodeId, options: RouteOptions): Promise<Route> {
    return this.#createRetryContext(options).run(async () => this.#getRoute(member));
  }

  /** Runs a transfer, and repeats it on another connection if its own fails. */
  async run<Result>(
    member: NodeId,
    options: RouteOptions,
    transfer: Transfer<Result>,
  ): Promise<Result> {
    let route = await this.find(member, options);
    for (let reroutes = 0; ; reroutes += 1) {
      try {
        return await runOnRoute(route, transfer);
      } catch (error) {
        if (route.bulk === null || !isRepeatable(error) || reroutes === maxReroutes) throw error;
        // A certificate alone does not show that the peer has this cluster's ID and the expected
        // data directory. Members check that in a handshake on the shared connection only, so the
        // bulk connection closes with it. If UDP becomes blocked, the transfer therefore fails
        // although TCP works. Resume it once there is a new shared connection.
        const next = await this.find(member, options).catch(() => null);
        if (options.signal?.aborted) throw toAbortError(options.signal.reason);
        if (next === null || next.shared === route.shared) throw error;
        route = next;
      }
    }
  }

  /** Runs `fetch` with one member after another, until it succeeds. */
  async fetchFromAny<Result>(
    members: readonly NodeId[],
    name: string,
    options: RouteOptions,
    fetch: Transfer<Result>,
  ): Promise<Result> {
    const { id, clock } = this.#owner;
    const remaining = new Set(members.filter((member) => member !== id));
    const errors: Record<NodeId, Error> = {};
    const interrupted = new Set<Connection>();
    // Only waiting uses up this time, so that a long transfer leaves some for the next member.
    let connectTimeoutMs = this.#createRetryContext(options).limits.timeoutMs;
    let waitOptions = options;
    for (;;) {
      const startedAt = clock.now();
      const route = await this.#findAny(remaining, errors, waitOptions);
      if (route === null) throw createFetchError(name, errors);
      connectTimeoutMs = Math.max(0, connectTimeoutMs - (clock.now() - startedAt));
      waitOptions = { connectTimeoutMs, signal: options.signal };
      remaining.delete(route.member);
      if (interrupted.has(route.shared)) continue;
      try {
        return await runOnRoute(route, fetch);
      } catch (error) {
        if (!isLaneError(error) || localCodes.includes(error.code)) throw error;
        errors[route.member] = error;
        if (!isRepeatable(error) || interrupted.size === maxReroutes) continue;
        // The member may be dead, so try the others before waiting for its next connection.
        interrupted.add(route.shared);
        remaining.add(route.member);
      }
    }
  }

  /**
   * Waits until one of `members` is connected. Returns null if there is none, or the time is up.
   * @param errors - Receives the error of each member that is not connected and has none yet.
   */
  async #findAny(
    members: ReadonlySet<NodeId>,
    errors: Record<NodeId, Error>,
    options: RouteOptions,
  ): Promise<Route | null> {
    const find = async (): Promise<Route | null> => {
      // A closed node must report that, even if no member remains.
      this.#owner.getPeers();
      let lastError: CoreError | null = null;
      for (const member of members) {
        try {
          return this.#getRoute(member);
        } catch (error) {
          if (!isCoreError(error, "OCTOPII_UNAVAILABLE")) throw error;
          errors[member] ??= error;
          lastError = error;
        }
      }
      if (lastError !== null) throw lastError;
      return null;
    };
    try {
      return await this.#createRetryContext(options).run(find);
    } catch (error) {
      if (options.signal?.aborted || !isCoreError(error, "OCTOPII_UNAVAILABLE")) throw error;
      return null;
    }
  }

  #getRoute(member: NodeId): Route {
    const peers = this.#owner.getPeers();
    const shared = peers.connectionTo(member);
    if (shared === null) {
      const message = `Cannot transfer with node ${member}: it is not another member of the cluster, or it is not connected.`;
      throw new CoreError("OCTOPII_UNAVAILABLE", message);
    }
    this.#owner.checkMember(member);
    return { member, shared, bulk: peers.bulkTo(member) };
  }

  #createRetryContext({ connectTimeoutMs, signal }: RouteOptions): RetryContext {
    return this.#owner.createRetryContext({
      ...(connectTimeoutMs !== undefined && { timeoutMs: connectTimeoutMs }),
      ...(signal !== undefined && { signal }),
    });
  }
}

function runOnRoute<Result>({ shared, bulk }: Route, transfer: Transfer<Result>): Promise<Result> {
  return bulk === null ? transfer(shared) : bulk.use(transfer, isRepeatable);
}

const isRepeatable = (error: unknown): boolean =>
  isLaneError(error, "OCTOPII_LANE_INTERRUPTED") && error.outcome === "failed";

function createFetchError(name: string, errors: Record<NodeId, Error>): Error {
  // A stale copy also conflicts with a correct file at the path. `EXISTS` therefore counts as this
  // node's problem only now that no member has delivered the content.
  const conflict = Object.values(errors).find((error) => isLaneError(error, "OCTOPII_LANE_EXISTS"));
  if (conflict !== undefined) return conflict;
  const reasons = Object.entries(errors).map(([id, { message }]) => `Node ${id}: ${message}`);
  const explanation = reasons.join(" ") || "The list has no other member.";
  const message = `No member delivered '${name}'. ${explanation} Retry when a member that has the file is connected.`;
  return new CoreError("OCTOPII_UNAVAILABLE", message, { details: { errors } });
}
