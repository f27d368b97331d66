import type { NodeEvent } from "@octopii/core";
import type { NodeId } from "@octopii/interfaces";
import type { Index, Message, Term } from "@octopii/raft";
import type { GroupHistory } from "./group-history.ts";
import type { ObservedReplica } from "./observed-replica.ts";
import { isQuorum } from "./quorum.ts";
import { OracleViolation } from "./violation.ts";

/** A few heartbeats from before the last acknowledgement may still be on their way. */
const maxUnawareResponses = 8;

/** The latest data loss of one node. */
interface Loss {
  /** The leader of `term` had received an acknowledgement of `acknowledgedIndex`. */
  readonly term: Term;
  readonly acknowledgedIndex: Index;
  /** The storage IDs that the node had before the one that sent that acknowledgement. */
  readonly formerStorageIds: readonly number[];
  unawareResponses: number;
  /** `noticed` ends with the process. `reported` must survive restarts. */
  phase: "unaware" | "noticed" | "reported" | "recovered";
}

/** Checks that nodes detect injected data loss, and are in no quorum until they have recovered. */
export class RecoveryRules {
  readonly #history: GroupHistory;
  readonly #replicas: ReadonlyMap<NodeId, ObservedReplica>;
  readonly #losses = new Map<NodeId, Loss>();
  /** The storage IDs in each node's acknowledgements. The latest is last. */
  readonly #storageIds = new Map<NodeId, readonly number[]>();

  constructor(history: GroupHistory, replicas: ReadonlyMap<NodeId, ObservedReplica>) {
    this.#history = history;
    this.#replicas = replicas;
  }

  loseData(id: NodeId, term: Term, acknowledgedIndex: Index, isEvident: boolean): void {
    const phase = isEvident ? "reported" : "unaware";
    const formerStorageIds = this.#storageIds.get(id)?.slice(0, -1) ?? [];
    this.#losses.set(id, { term, acknowledgedIndex, formerStorageIds, unawareResponses: 0, phase });
  }

  observe(id: NodeId, event: NodeEvent): void {
    if (event.type === "logDiverged") fail(id, `reported a diverged log at entry ${event.index}`);
    const loss = this.#losses.get(id);
    if (loss === undefined) {
      if (event.type === "entriesLost") fail(id, "reported lost entries, but its disk is intact");
      return;
    }
    if (event.type === "entriesLost" && loss.phase !== "reported") loss.phase = "noticed";
    else if (event.type === "restore" && loss.phase === "noticed") loss.phase = "unaware";
    else if (event.type === "recovered") {
      this.#checkBarrier(id, event);
      loss.phase = "recovered";
    } else if (isVoting(event) && (loss.phase === "noticed" || loss.phase === "reported"))
      fail(id, `took part in an election (${event.type}) while it was recovering`);
  }

  sent({ id, log }: ObservedReplica, message: Message): void {
    if (message.type === "AppendEntriesResponse") this.#recordStorageId(id, message);
    const loss = this.#losses.get(id);
    if (loss === undefined || loss.phase === "recovered") return;
    if (message.type === "Recover") loss.phase = "reported";
    // A rollback can bring back a directory that was replaced. It never acknowledged the lost
    // entries, so it catches up without a recovery. The leader does not count it until then.
    if (loss.formerStorageIds.some((former) => former === message.storageId)) return;
    const isUnaware =
      message.type === "HeartbeatResponse" &&
      message.term === loss.term &&
      log.lastIndex < loss.acknowledgedIndex;
    if (isUnaware && ++loss.unawareResponses > maxUnawareResponses)
      fail(id, `did not notice that it lost the acknowledged entry ${loss.acknowledgedIndex}`);
  }

  #recordStorageId(id: NodeId, { storageId }: Message): void {
    const known = this.#storageIds.get(id) ?? [];
    if (storageId === undefined || storageId === known.at(-1)) return;
    this.#storageIds.set(id, [...known.filter((one) => one !== storageId), storageId]);
  }

  /** The entry that ends a recovery must have been committed without the recovering node. */
  #checkBarrier(id: NodeId, { index, term }: { index: Index; term: Term }): void {
    const holds = (voter: NodeId): boolean => {
      const { log, lostLog } = this.#replicas.get(voter) ?? {};
      const logs = voter === id ? [] : [log, lostLog];
      return logs.some((one) => one && (one.base >= index || one.termAt(index) === term));
    };
    const configurations = this.#history.configurations.since(index);
    if (!configurations.some(({ configuration }) => isQuorum(configuration, holds)))
      fail(id, `recovered at entry ${index}, which no quorum of the other voters holds`);
  }
}

function isVoting(event: NodeEvent): boolean {
  return event.type === "vote" ? event.granted : event.type === "role" && event.role !== "follower";
}

function fail(id: NodeId, what: string): never {
  throw new OracleViolation("recovery", `node ${id} ${what}`);
}
