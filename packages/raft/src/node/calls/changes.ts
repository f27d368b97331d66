import type { NodeId } from "@octopii/interfaces";
import {
  type Configuration,
  type ConfigurationChange,
  isJoint,
  type MemberChangeType,
} from "../../configuration/index.js";
import { isNodeId } from "../../configuration/validate.js";
import type { ChangeRejection, ChangeRequest, ChangeResult } from "../../core/input-output.js";
import { RaftError, type RaftErrorCode } from "../../errors.js";
import type { Entry, Index, Term } from "../../types.js";
import {
  leadershipLost,
  notANodeId,
  resultMissed,
  timeoutError,
  unsettledChange,
} from "../refusals.js";
import type { Waiter } from "./waiter.js";

interface Change {
  readonly request: ChangeRequest;
  readonly waiter: Waiter<Configuration>;
}

interface AppendedChange extends Change {
  readonly index: Index;
  readonly term: Term;
  /** Its entry was applied: it waits for the joint configuration to be left. */
  isApplied: boolean;
  /** What came of it is in effect, and waits until the voters can do without whom it left out. */
  configuration: Configuration | null;
}

const codes: Partial<Record<ChangeRejection, RaftErrorCode>> = {
  notLeader: "OCTOPII_RAFT_NOT_LEADER",
  removed: "OCTOPII_RAFT_NOT_LEADER",
  transferring: "OCTOPII_RAFT_TRANSFERRING",
};

/** The change that does one thing to one node. @throws RangeError for what is no node: id 0 would have it change nothing, and succeed. */
export function changeOf(
  type: MemberChangeType,
  nodeId: NodeId,
  context?: Uint8Array,
): ConfigurationChange {
  if (!isNodeId(nodeId)) throw notANodeId(nodeId);
  return {
    transition: "auto",
    changes: [{ type, nodeId, ...(context !== undefined && { context }) }],
  };
}

/**
 * Callers that wait for a change of the membership: for its turn, for it to be applied, for a joint configuration to be left, and until the
 * voters can do without whom it left out.
 */
export class Changes {
  #queued: Change[] = [];
  #judging: Change | null = null;
  #appended: AppendedChange[] = [];
  /** An earlier change, ours or an earlier leader's, is not applied yet: until more is applied, no other can be proposed. */
  #isBlocked = false;
  /** It is blocked until the next tick only: voters have yet to answer. */
  #isWaking = false;

  enqueue(request: ChangeRequest, waiter: Waiter<Configuration>): void {
    this.#queued.push({ request, waiter });
  }

  get count(): number {
    return this.#queued.length + this.#appended.length;
  }

  /** Whether the core may take one now. */
  get hasNext(): boolean {
    return this.#queued.length > 0 && !this.#isBlocked;
  }

  /** More was applied, or somebody else leads: what was in the way may be gone. */
  unblock(): void {
    this.#isBlocked = false;
  }

  /** The next change for the core, which takes one at a time. {@link judged} must follow. */
  submit(): ChangeRequest | undefined {
    this.#queued = this.#queued.filter(({ waiter }) => !waiter.settled);
    this.#judging = this.#queued.shift() ?? null;
    return this.#judging?.request;
  }

  judged(result: ChangeResult, leaderId: NodeId): void {
    const change = this.#judging;
    this.#judging = null;
    if (change === null) return;
    if (result.accepted) {
      this.#appended.push({
        ...change,
        index: result.index,
        term: result.term,
        isApplied: false,
        configuration: null,
      });
      return;
    }
    const { rejection, reason } = result;
    if (rejection === "changePending" || rejection === "waking") {
      // Its turn has not come yet.
      this.#isBlocked = true;
      this.#isWaking = rejection === "waking";
      this.#queued.unshift(change);
      return;
    }
    const code = codes[rejection] ?? "OCTOPII_RAFT_CHANGE_REJECTED";
    const message = `The membership was not changed: ${reason}.`;
    change.waiter.reject(
      new RaftError(code, message, {
        outcome: "failed",
        details: { rejection, leaderId },
      }),
    );
  }

  /** Everything up to `index` was applied, among it these configuration entries, before they take effect. */
  applied(index: Index, entries: readonly Entry[]): void {
    this.unblock();
    if (this.#appended.length === 0) return;
    for (const change of this.#appended) {
      if (entries.some((entry) => entry.index === change.index && entry.term === change.term))
        change.isApplied = true;
    }
    // Another leader's entry took the place, of whatever kind.
    this.#reject(
      (change) => !change.isApplied && change.index <= index,
      () => leadershipLost("failed"),
    );
  }

  /** A snapshot took the place of everything up to `index`: what became of changes among it, this node cannot tell. */
  skippedTo(index: Index): void {
    this.unblock();
    this.#reject((change) => !change.isApplied && change.index <= index, resultMissed);
  }

  /** `configuration` has taken effect, by the entry or snapshot of `index`. */
  configured(configuration: Configuration, index: Index): void {
    for (const change of this.#appended) {
      const isDone =
        change.isApplied &&
        index >= change.index &&
        !(isJoint(configuration) && change.request.change.transition !== "explicit");
      if (isDone) change.configuration ??= configuration;
    }
    // One that was forced may have left voters of whom no quorum answers.
    this.#resolve(({ request }) => !request.mustKeepQuorum);
  }

  /** A quorum of the voters holds on disk that what took effect so far is committed. */
  settled(): void {
    this.#resolve(() => true);
  }

  /** This node does not lead, and so does not learn what the others hold. */
  deposed(): void {
    this.#reject(({ configuration }) => configuration !== null, unsettledChange);
  }

  /** A committed change at `index` could not be carried out: an earlier one, unapplied when it was proposed, contradicts it. */
  voided(index: Index, reason: string): void {
    const message = `The membership was not changed: ${reason}.`;
    const refused = (): RaftError =>
      new RaftError("OCTOPII_RAFT_CHANGE_REJECTED", message, {
        outcome: "failed",
        details: { rejection: "changeIgnored" },
      });
    this.#reject((change) => change.index === index, refused);
  }

  expire(now: number): void {
    if (this.#isWaking) this.unblock();
    this.#reject(
      ({ waiter }) => waiter.settled || waiter.deadline <= now,
      () => timeoutError("commit"),
    );
    const missed = this.#isBlocked ? "changeTurn" : "turn";
    for (const { waiter } of this.#queued)
      if (waiter.deadline <= now) waiter.reject(timeoutError(missed));
    this.#queued = this.#queued.filter(({ waiter }) => !waiter.settled);
  }

  rejectAll(error: (outcome: "failed" | "unknown") => RaftError): void {
    for (const { waiter } of this.#queued) waiter.reject(error("failed"));
    this.#judging?.waiter.reject(error("unknown"));
    this.#queued = [];
    this.#judging = null;
    this.#reject(
      () => true,
      () => error("unknown"),
    );
  }

  /** Ends the calls whose change is in effect. */
  #resolve(isMeant: (change: AppendedChange) => boolean): void {
    const appended = this.#appended;
    this.#appended = appended.filter((change) => change.configuration === null || !isMeant(change));
    for (const change of appended)
      if (change.configuration !== null && isMeant(change))
        change.waiter.resolve(change.configuration);
  }

  #reject(isMeant: (change: AppendedChange) => boolean, error: () => RaftError): void {
    const meant = this.#appended.filter(isMeant);
    if (meant.length === 0) return;
    this.#appended = this.#appended.filter((change) => !isMeant(change));
    for (const { waiter } of meant) waiter.reject(error());
  }
}
