import type { NodeId } from "@octopii/interfaces";
import type { Entry, Index } from "@octopii/raft";
import { OracleViolation } from "./violation.js";

/** What one member has applied since its process began. */
interface MemberWrites {
  /** A snapshot stands for everything up to here. */
  snapshotIndex: Index;
  readonly marks: Set<string>;
}

/**
 * What clients were told of their writes, held against what replicas apply. Each write has a mark of its own. One that was acknowledged must be
 * in the state of every member, as its present process has applied it: entry by entry, or by a snapshot, which counts as all that others have
 * applied up to its index. One that failed for certain must be nowhere, and none may be applied twice: a proposal whose outcome is open is sent
 * again only in a session, which applies it once, however often it stands in the log. Blind to the protocol: it knows marks, not terms.
 */
export class WriteLedger {
  readonly #markOf: (command: Uint8Array, index: Index) => string | null;
  readonly #members = new Map<NodeId, MemberWrites>();
  readonly #indexOf = new Map<string, Index>();
  /** Where each write stood in the log first. */
  readonly #loggedAt = new Map<string, Index>();
  readonly #acknowledged = new Set<string>();
  readonly #failed = new Set<string>();

  /** @param markOf - the mark of a command, or null for what is no write. */
  constructor(markOf: (command: Uint8Array, index: Index) => string | null) {
    this.#markOf = markOf;
  }

  /** A client was told that its write is safe. */
  acknowledged(mark: string | null): void {
    if (mark !== null) this.#acknowledged.add(mark);
  }

  /** A client was told that its write did not happen, and never will. */
  failed(mark: string | null): void {
    if (mark === null) return;
    this.#failed.add(mark);
    this.#checkFailed(mark);
  }

  /** A member begins anew: what it applied before, it must apply again. */
  began(member: NodeId): void {
    this.#members.set(member, { snapshotIndex: 0, marks: new Set() });
  }

  /** A member took the state of a snapshot. */
  restored(member: NodeId, index: Index): void {
    const writes = this.#members.get(member);
    if (writes === undefined) return;
    writes.snapshotIndex = index;
    writes.marks.clear();
  }

  /** The state machine of a member was given a command. @param at - the index of its entry. */
  applied(member: NodeId, command: Uint8Array, at: Index): void {
    const mark = this.#markOf(command, at);
    if (mark === null) return;
    const index = this.#indexOf.get(mark);
    if (index !== undefined && index !== at)
      throw new OracleViolation(
        "exactly once",
        `the write ${mark} was applied at ${index} and again at ${at}, there by node ${member}`,
      );
    this.#indexOf.set(mark, at);
    if (index === undefined) this.#checkFailed(mark);
    this.#members.get(member)?.marks.add(mark);
  }

  /** Whether `entry` holds a write that stands in the log before it already: a client was in doubt, and sent it again. */
  isRepetition({ kind, data, index }: Entry): boolean {
    const mark = kind === "command" ? this.#markOf(data, index) : null;
    if (mark === null) return false;
    const first = this.#loggedAt.get(mark) ?? index;
    this.#loggedAt.set(mark, Math.min(first, index));
    return first < index;
  }

  /** @param members - those that must have all that was acknowledged. */
  check(members: readonly NodeId[]): void {
    for (const member of members) {
      const writes = this.#members.get(member);
      const lost = [...this.#acknowledged].filter((mark) => !this.#has(writes, mark));
      if (lost.length === 0) continue;
      throw new OracleViolation(
        "acknowledged write",
        `node ${member} lacks ${lost.length} acknowledged writes, ${String(lost[0])} among them`,
      );
    }
  }

  #checkFailed(mark: string): void {
    const index = this.#indexOf.get(mark);
    if (index === undefined || !this.#failed.has(mark)) return;
    throw new OracleViolation(
      "failed write",
      `the client of the write ${mark} was told that it failed, and it was applied at ${index}`,
    );
  }

  #has(writes: MemberWrites | undefined, mark: string): boolean {
    const index = this.#indexOf.get(mark);
    return (
      index !== undefined &&
      writes !== undefined &&
      (index <= writes.snapshotIndex || writes.marks.has(mark))
    );
  }
}
