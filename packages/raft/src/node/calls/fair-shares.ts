import type { NodeId } from "@octopii/interfaces";
import { entryMemoryBytes, type Index } from "../../types.js";

/** What of the room is divided. The rest stays free for whoever comes next. */
const divided = 0.9;
/** For so long after a rejection a member counts as one that wants more: one whole tick at least. */
const wantingTicks = 2;

/** What one member's commands take of the leader's room. */
interface Share {
  /** Its batches that are in the log and not applied, oldest first. */
  readonly batches: { readonly lastIndex: Index; readonly bytes: number }[];
  /** Of those, and of what was admitted and not judged yet. */
  bytes: number;
  /** The tick from which on it counts as content. */
  wantsUntil: number;
}

/**
 * Divides `maxUncommittedBytes` among the members that propose, while it is not enough for all. Otherwise the leader's own callers would take
 * all of it: they are the first to hear when there is room again. While nobody is refused, nothing is counted.
 *
 * Those that want more than they get have equal parts of what the others leave: max-min fairness.
 */
export class FairShares {
  readonly #maxBytes: number;
  readonly #memoryTicks: number;
  readonly #shares = new Map<NodeId, Share>();
  /** For so long the room counts as scarce. */
  #scarceTicks = 0;
  #ticks = 0;

  /** @param memoryTicks - for how long a rejection is remembered. */
  constructor(maxBytes: number, memoryTicks: number) {
    this.#maxBytes = maxBytes;
    this.#memoryTicks = memoryTicks;
  }

  /** The first of a member's commands, as many as its share has room for; one at least if it is empty. {@link judged} must follow. */
  admit(member: NodeId, commands: readonly Uint8Array[]): readonly Uint8Array[] {
    if (this.#scarceTicks === 0 || commands.length === 0) return commands;
    const share = this.#shares.get(member) ?? { batches: [], bytes: 0, wantsUntil: 0 };
    this.#shares.set(member, share);
    const maxBytes = this.#limitOf(share);
    let count = 0;
    for (const { length } of commands) {
      if (share.bytes > 0 && share.bytes + length + entryMemoryBytes > maxBytes)
        return commands.slice(0, count);
      share.bytes += length + entryMemoryBytes;
      count++;
    }
    return commands;
  }

  #limitOf(share: Share): number {
    let room = this.#maxBytes * divided;
    let parts = 1;
    for (const other of this.#shares.values()) {
      if (other === share) continue;
      if (other.wantsUntil > this.#ticks) parts++;
      else room -= other.bytes;
    }
    return room / parts;
  }

  /** Of what was `admitted`, the first `count` stand in the log from `firstIndex` on. */
  judged(member: NodeId, admitted: readonly Uint8Array[], count: number, firstIndex: Index): void {
    const share = this.#scarceTicks === 0 ? undefined : this.#shares.get(member);
    if (share === undefined) return;
    share.bytes -= bytesOf(admitted, count, admitted.length);
    if (count > 0)
      share.batches.push({ lastIndex: firstIndex + count - 1, bytes: bytesOf(admitted, 0, count) });
  }

  /** A member was refused for lack of room. */
  ranShort(member: NodeId): void {
    const share = this.#shares.get(member);
    // One that has got nothing at all has a command larger than what is free: its part is kept until it tries again.
    if (share !== undefined)
      share.wantsUntil = this.#ticks + (share.bytes === 0 ? this.#memoryTicks : wantingTicks);
    this.#scarceTicks = this.#memoryTicks;
  }

  appliedTo(index: Index): void {
    if (this.#scarceTicks === 0) return;
    for (const share of this.#shares.values()) {
      while (share.batches[0] !== undefined && share.batches[0].lastIndex <= index)
        share.bytes -= share.batches.shift()?.bytes ?? 0;
    }
  }

  tick(): void {
    this.#ticks++;
    if (this.#scarceTicks > 0 && --this.#scarceTicks === 0) this.clear();
  }

  /** There is room for all, or it is another leader's to divide. */
  clear(): void {
    this.#scarceTicks = 0;
    this.#shares.clear();
  }
}

function bytesOf(commands: readonly Uint8Array[], from: number, to: number): number {
  let bytes = 0;
  for (let at = from; at < to; at++)
    bytes += (commands[at] as Uint8Array).length + entryMemoryBytes;
  return bytes;
}
