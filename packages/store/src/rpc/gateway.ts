import { type Consistency, CoreError, isCoreError, type Node } from "@octopii/core";
import type { PeerIdentity } from "@octopii/interfaces";
import { isRpcError, type RpcContext, RpcError, type RpcRouter } from "@octopii/rpc";
import { StoreError } from "../definition/errors.js";
import {
  type Batch,
  type BatchResponse,
  type Call,
  getSize,
  pack,
  type Result,
  unpack,
} from "../requests/batch.js";
import { encodeError } from "../requests/wire-error.js";
import type { LeaderWait } from "./leader-wait.js";
import {
  type BatchReply,
  type BatchRequest,
  callMethod,
  forwardMethod,
  fromReply,
  inputLimitMethod,
  toErrorReply,
} from "./protocol.js";

/** Runs a query's handler against the committed tables. */
export type RunQuery = (name: string, input: unknown) => unknown;

/** What one node can do without another. */
export interface LocalStore {
  readonly name: string;
  readonly cluster: Node;
  readonly leaderWait: LeaderWait;
  readonly maxEntryBytes: number;
  /** Runs commands. Rejects unless this node executes them. */
  execute(batch: Batch): Promise<BatchResponse>;
  /** Waits until reads have the given consistency. */
  barrier(consistency: Consistency, timeoutMs: number): Promise<unknown>;
  /** Returns null if this node's code does not match its rows. Valid until the next `await`. */
  getQueryRunner(): RunQuery | null;
}

/** The remaining queries of a batch are sent again once a response has this size. */
const maxQueryResponseBytes = 1024 * 1024;

/**
 * Authorizes batches, and runs them on this node or forwards them to the leader. It repeats a
 * batch only across a change of leader: otherwise the node or client that made the call retries it.
 */
export class Gateway {
  readonly #local: LocalStore;
  /** Ends the forwarded calls when the leader changes, because a dead leader never responds. */
  #forwarding = new AbortController();

  constructor(local: LocalStore, router: RpcRouter) {
    this.#local = local;
    local.cluster.events.on("leader:changed", () => {
      const message = "The leader changed before it responded.";
      this.#forwarding.abort(
        new StoreError("OCTOPII_UNAVAILABLE", message, { outcome: "unknown" }),
      );
      this.#forwarding = new AbortController();
      local.leaderWait.notify();
    });
    router.handle(callMethod, (request, context) =>
      this.#serve(request, context).catch(toErrorReply),
    );
    router.handle(inputLimitMethod, () => local.maxEntryBytes);
    router.handle(forwardMethod, (request, context) =>
      this.#serveMember(request, context).catch(toErrorReply),
    );
  }

  /** Runs a batch with this node's own rights. */
  send(request: BatchRequest, timeoutMs: number): Promise<BatchResponse> {
    return this.#local.leaderWait.run((leftMs) => this.#sendOnce(request, leftMs), timeoutMs);
  }

  async #sendOnce(request: BatchRequest, timeoutMs: number): Promise<BatchResponse> {
    const { cluster, name } = this.#local;
    if (request.consistency !== undefined) {
      const response = await this.#query(request.calls, request.consistency, timeoutMs);
      if (response !== null) return response;
    } else if (cluster.isLeader) return this.#local.execute(request);
    const { leaderId, role } = cluster.status();
    if (role === "stopped")
      throw new CoreError("OCTOPII_CLOSED", "The node has not been started, or has stopped.");
    if (leaderId === 0 || leaderId === cluster.id) throw this.#createNoLeaderError();
    const options = { timeoutMs, signal: this.#forwarding.signal };
    let reply: BatchReply;
    try {
      reply = await cluster.call(leaderId, forwardMethod, { ...request, store: name }, options);
    } catch (cause) {
      if (!isRpcError(cause, "OCTOPII_RPC_PERMISSION_DENIED")) throw cause;
      const message = `The leader does not accept node ${cluster.id} as a member. Use a member, or add the node again.`;
      throw new CoreError("OCTOPII_NOT_MEMBER", message, { cause });
    }
    return fromReply(reply);
  }

  /**
   * Checks that a peer may use this store.
   * @param store - The name that the peer expects, if any.
   */
  authorize(peer: PeerIdentity, operation: "query" | "propose", store: string | undefined): void {
    const { cluster, name } = this.#local;
    cluster.checkPermission(peer, operation);
    if (store === undefined || store === name) return;
    const message = `The call is meant for the store "${store}", but this node runs "${name}". Check the addresses.`;
    throw new StoreError("OCTOPII_STATE_MACHINE_MISMATCH", message);
  }

  async #serve(request: BatchRequest, context: RpcContext): Promise<BatchResponse> {
    this.authorize(context.peer, getOperation(request), request.store);
    const { name, cluster, nodeId, role, serialNumber } = context.peer;
    const caller = {
      name,
      cluster,
      nodeId,
      ...(role && { role }),
      ...(serialNumber && { serialNumber }),
    };
    // An error that names the cause must reach the client before its own deadline.
    return this.send({ ...request, caller }, 0.9 * context.remainingMs());
  }

  async #serveMember(request: BatchRequest, context: RpcContext): Promise<BatchResponse> {
    const { calls, consistency, caller, store } = request;
    try {
      this.#local.cluster.checkPermission(context.peer, "internal");
    } catch (cause) {
      if (!isCoreError(cause, "OCTOPII_PERMISSION_DENIED")) throw cause;
      throw new RpcError("PERMISSION_DENIED", cause.message, { outcome: "failed" });
    }
    // The sender's view of the membership may be older than the leader's.
    if (caller !== undefined) this.authorize(caller, getOperation(request), store);
    if (consistency === undefined) {
      const { cluster, leaderWait } = this.#local;
      const execute = () => this.#local.execute(request);
      // A new leader is not ready for commands at once. A former one must not delay the sender.
      return cluster.isLeader ? leaderWait.run(execute, context.remainingMs()) : execute();
    }
    const response = await this.#query(calls, consistency, context.remainingMs());
    if (response === null) throw this.#createNoLeaderError();
    return response;
  }

  async #query(
    calls: readonly Call[],
    consistency: Consistency,
    timeoutMs: number,
  ): Promise<BatchResponse | null> {
    await this.#local.barrier(consistency, timeoutMs);
    const run = this.#local.getQueryRunner();
    if (run === null) return null;
    const results: Result[] = [];
    let bytes = 0;
    for (const call of calls) {
      const result = this.#runQuery(run, call);
      bytes += getSize(result);
      if (results.length > 0 && bytes > Math.min(maxQueryResponseBytes, this.#local.maxEntryBytes))
        break;
      results.push(result);
    }
    return { time: 0, results };
  }

  #runQuery(run: RunQuery, [name, input]: Call): Result {
    const { maxEntryBytes } = this.#local;
    try {
      const result = pack(run(name, unpack(input)), "The result");
      if (getSize(result) <= maxEntryBytes) return result;
      const message = `The result of ${name} is ${getSize(result)} bytes, which exceeds maxEntryBytes (${maxEntryBytes}). Read it in pages.`;
      throw new StoreError("OCTOPII_TOO_LARGE", message);
    } catch (error) {
      return [encodeError(error)];
    }
  }

  #createNoLeaderError(): StoreError {
    const { id, members } = this.#local.cluster.status();
    const causes = members.flatMap((member) =>
      member.connectionError === null
        ? []
        : ` Node ${id} cannot reach node ${member.id} at ${member.address}: ${member.connectionError}`,
    );
    const message = `Node ${id} knows no leader that can run the call. Check that a majority of the nodes is running.${causes.join("")}`;
    return new StoreError("OCTOPII_UNAVAILABLE", message);
  }
}

const getOperation = ({ consistency }: BatchRequest): "propose" | "query" =>
  consistency === undefined ? "propose" : "query";
