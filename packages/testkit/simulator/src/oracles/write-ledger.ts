import type { NodeId } from "@octopii/interfaces";
import type { Entry, Index } from "@octopii/raft";
import { OracleViolation } from "./violation.ts";

/** The writes that one member has applied since its restart. */
interface MemberWrites {
  /** A snapshot covers everything up to this index. */
  snapshotIndex: Index;
  readonly writeIds: Set<string>;
}

/**
 * Compares the outcomes that clients received with the writes that replicas applied. It is
 * independent of Raft and identifies each write by a unique ID.
 *
 * - An acknowledged write must be in every member's state, either applied since its last restart or
 *   covered by a snapshot.
 * - A write that definitely failed must not be applied anywhere.
 * - No write may be applied twice. Only sessions resend a write, and they must deduplicate it.
 */
export class WriteLedger {
  readonly #getWriteId: (command: Uint8Array, index: Index) => string | null;
  readonly #members = new Map<NodeId, MemberWrites>();
  readonly #appliedAt = new Map<string, Index>();
  /** The first log index of each write. */
  readonly #loggedAt = new Map<string, Index>();
  readonly #acknowledged = new Set<string>();
  readonly #failed = new Set<string>();

  /** @param getWriteId - returns a command's write ID, or null if it is not a write. */
  constructor(getWriteId: (command: Uint8Array, index: Index) => string | null) {
    this.#getWriteId = getWriteId;
  }

  /** A client received a success for this write. */
  acknowledged(writeId: string | null): void {
    if (writeId !== null) this.#acknowledged.add(writeId);
  }

  /** A client received a definite failure for this write. */
  failed(writeId: string | null): void {
    if (writeId === null) return;
    this.#failed.add(writeId);
    this.#checkFailed(writeId);
  }

  /** A member restarted, so it must apply all writes again. */
  started(member: NodeId): void {
    this.#members.set(member, { snapshotIndex: 0, writeIds: new Set() });
  }

  /** A member restored a snapshot. */
  restored(member: NodeId, index: Index): void {
    const writes = this.#members.get(member);
    if (writes === undefined) return;
    writes.snapshotIndex = index;
    writes.writeIds.clear();
  }

  /**
   * A member's state machine was given a command.
   * @param at - the index of its entry.
   */
  applied(member: NodeId, command: Uint8Array, at: Index): void {
    const writeId = this.#getWriteId(command, at);
    if (writeId === null) return;
    const index = this.#appliedAt.get(writeId);
    if (index !== undefined && index !== at)
      throw new OracleViolation(
        "exactly once",
        `write ${writeId} was applied at ${index} and again at ${at} by node ${member}`,
      );
    this.#appliedAt.set(writeId, at);
    if (index === undefined) this.#checkFailed(writeId);
    this.#members.get(member)?.writeIds.add(writeId);
  }

  /** Whether `entry` repeats an earlier write in the log, because a client resent it. */
  isRepetition({ kind, data, index }: Entry): boolean {
    const writeId = kind === "command" ? this.#getWriteId(data, index) : null;
    if (writeId === null) return false;
    const first = this.#loggedAt.get(writeId) ?? index;
    this.#loggedAt.set(writeId, Math.min(first, index));
    return first < index;
  }

  /** Checks that each of `members` has every acknowledged write. */
  check(members: readonly NodeId[]): void {
    for (const member of members) {
      const writes = this.#members.get(member);
      const lost = [...this.#acknowledged].filter((writeId) => !this.#has(writes, writeId));
      if (lost.length === 0) continue;
      throw new OracleViolation(
        "acknowledged write",
        `node ${member} lacks ${lost.length} acknowledged writes, including ${String(lost[0])}`,
      );
    }
  }

  #checkFailed(writeId: string): void {
    const index = this.#appliedAt.get(writeId);
    if (index === undefined || !this.#failed.has(writeId)) return;
    throw new OracleViolation(
      "failed write",
      `write ${writeId} was reported as failed but was applied at ${index}`,
    );
  }

  #has(writes: MemberWrites | undefined, writeId: string): boolean {
    const index = this.#appliedAt.get(writeId);
    return (
      index !== undefined &&
      writes !== undefined &&
      (index <= writes.snapshotIndex || writes.writeIds.has(writeId))
    );
  }
}
