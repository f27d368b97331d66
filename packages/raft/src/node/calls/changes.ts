import type { NodeId } from "@octopii/interfaces";
import {
  type Configuration,
  type ConfigurationChange,
  isJoint,
  type MemberChangeType,
} from "../../configuration/index.ts";
import { isNodeId } from "../../configuration/validate.ts";
import type { ChangeRejection, ChangeRequest, ChangeResult } from "../../core/input-output.ts";
import type { RaftError } from "../../errors.ts";
import type { Entry, Index, Term } from "../../types.ts";
import {
  changeRejected,
  failure,
  leadershipLost,
  notANodeId,
  resultMissed,
  timeoutError,
  unconfirmedChange,
} from "../call-errors.ts";
import type { Waiter } from "./waiter.ts";

interface Change {
  readonly request: ChangeRequest;
  readonly waiter: Waiter<Configuration>;
}

interface AppendedChange extends Change {
  readonly index: Index;
  readonly term: Term;
  /** Its entry is applied, but a joint configuration may still have to be left. */
  isApplied: boolean;
  /** The resulting configuration, once it is in effect and only awaits confirmation. */
  configuration: Configuration | null;
}

/** Rejections after which the caller should retry on the next leader. */
const leadershipRejections: readonly ChangeRejection[] = ["notLeader", "removed", "transferring"];

/**
 * Creates a change with a single step.
 * @throws RangeError for an invalid node id. Id 0 would otherwise succeed without changing
 *   anything.
 */
export function createChange(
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
 * Pending membership changes. Each waits to be proposed, to be applied, for any joint configuration
 * to be left, and finally for a quorum to confirm it.
 */
export class Changes {
  #queued: Change[] = [];
  #submitted: Change | null = null;
  #appended: AppendedChange[] = [];
  /** The next change waits for an earlier one to be applied, or for the voters to respond. */
  #isBlocked = false;

  enqueue(request: ChangeRequest, waiter: Waiter<Configuration>): void {
    this.#queued.push({ request, waiter });
  }

  get count(): number {
    return this.#queued.length + this.#appended.length;
  }

  /** Whether a change can be submitted now. */
  get hasNext(): boolean {
    return this.#queued.length > 0 && !this.#isBlocked;
  }

  /** Whether the next change waits for responses, which any turn may bring. */
  get #isProbing(): boolean {
    return this.#queued[0]?.request.probe !== undefined;
  }

  /** Allows another attempt after entries were applied or the leader changed. */
  unblock(): void {
    this.#isBlocked = false;
  }

  /** Returns the next change for the core, if one is due. {@link handleResult} must follow. */
  submit(): ChangeRequest | undefined {
    if (this.#queued.length === 0) return undefined;
    if (this.#isBlocked && !this.#isProbing) return undefined;
    // The probing call may have been cancelled. Its block would then hold up later changes until
    // an entry is applied, which never happens in an idle group. `handleResult` blocks again.
    this.unblock();
    this.#queued = this.#queued.filter(({ waiter }) => !waiter.settled);
    this.#submitted = this.#queued.shift() ?? null;
    return this.#submitted?.request;
  }

  handleResult(result: ChangeResult, leaderId: NodeId): void {
    const change = this.#submitted;
    this.#submitted = null;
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
    const { rejection, reason, probe } = result;
    if (rejection === "changePending" || rejection === "probing") {
      // Retry later.
      this.#isBlocked = true;
      this.#queued.unshift({ ...change, request: { ...change.request, probe } });
      return;
    }
    const code = leadershipRejections.includes(rejection)
      ? "OCTOPII_RAFT_NOT_LEADER"
      : "OCTOPII_RAFT_CHANGE_REJECTED";
    const message = `Membership change rejected. ${reason}.`;
    change.waiter.reject(failure(code, message, { rejection, leaderId }));
  }

  /**
   * Everything up to `index` is applied. `entries` are the configuration entries, not yet in
   * effect.
   */
  applied(index: Index, entries: readonly Entry[]): void {
    this.unblock();
    if (this.#appended.length === 0) return;
    for (const change of this.#appended) {
      if (entries.some((entry) => entry.index === change.index && entry.term === change.term))
        change.isApplied = true;
    }
    // Another leader's entry replaced the change.
    this.#reject((change) => !change.isApplied && change.index <= index, leadershipLost);
  }

  /**
   * A snapshot replaced everything up to `index`, so the outcome of changes in that range is
   * unknown.
   */
  skippedTo(index: Index): void {
    this.unblock();
    this.#reject((change) => !change.isApplied && change.index <= index, resultMissed);
  }

  /** `configuration` took effect through the entry or snapshot at `index`. */
  configured(configuration: Configuration, index: Index): void {
    for (const change of this.#appended) {
      const isDone =
        change.isApplied &&
        index >= change.index &&
        !(isJoint(configuration) && change.request.change.transition !== "explicit");
      if (isDone) change.configuration ??= configuration;
    }
    // A forced change may leave no reachable quorum, so it does not wait for confirmation.
    this.#resolve(({ request }) => !request.mustKeepQuorum);
  }

  /** A quorum of voters has persisted the commit of every change in effect. */
  confirmed(): void {
    this.#resolve(() => true);
  }

  /** This node is not the leader, so it cannot confirm changes. */
  deposed(): void {
    this.#reject(({ configuration }) => configuration !== null, unconfirmedChange);
  }

  /** The committed change at `index` was ignored because it conflicts with an earlier change. */
  ignored(index: Index, reason: string): void {
    const message = `Membership change rejected. ${reason}.`;
    this.#reject(
      (change) => change.index === index,
      () => changeRejected("changeIgnored", message),
    );
  }

  expire(now: number): void {
    // Probing means that the leader waits for the voters' heartbeat responses. The core checks the
    // probe's deadline only when the change is submitted again.
    if (this.#isProbing) this.unblock();
    this.#reject(
      ({ waiter }) => waiter.settled || waiter.deadline <= now,
      () => timeoutError("commit"),
    );
    const missed = this.#isBlocked || this.#isProbing ? "changeTurn" : "turn";
    for (const { waiter, request } of this.#queued)
      if (waiter.deadline <= now) waiter.reject(timeoutError(request.probe ? "probe" : missed));
    this.#queued = this.#queued.filter(({ waiter }) => !waiter.settled);
  }

  rejectAll(error: (outcome: "failed" | "unknown") => RaftError): void {
    for (const { waiter } of this.#queued) waiter.reject(error("failed"));
    this.#submitted?.waiter.reject(error("unknown"));
    this.#queued = [];
    this.#submitted = null;
    this.#reject(
      () => true,
      () => error("unknown"),
    );
  }

  /** Resolves the matching calls whose change is in effect. */
  #resolve(matches: (change: AppendedChange) => boolean): void {
    const appended = this.#appended;
    this.#appended = appended.filter((change) => change.configuration === null || !matches(change));
    for (const change of appended)
      if (change.configuration !== null && matches(change))
        change.waiter.resolve(change.configuration);
  }

  #reject(matches: (change: AppendedChange) => boolean, error: () => RaftError): void {
    const matching = this.#appended.filter(matches);
    if (matching.length === 0) return;
    this.#appended = this.#appended.filter((change) => !matches(change));
    for (const { waiter } of matching) waiter.reject(error());
  }
}
