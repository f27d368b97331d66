import type { Progress } from "../../src/core/progress.ts";
import { RaftState } from "../../src/core/raft-state.ts";
import type { Message } from "../../src/messages.ts";

const { send } = RaftState.prototype;
/** Each record's values at its previous check. */
const previous = new WeakMap<
  Progress,
  { matchIndex: number; acknowledgedIndex: number; isRecovering: boolean }
>();

/**
 * Makes every leader in this thread assert the invariants of {@link Progress} before it sends a
 * message. The check wraps a method, so that production nodes do not pay for it.
 */
export function enableProgressChecks(): void {
  RaftState.prototype.send = function (this: RaftState, message: Message): void {
    for (const progress of this.progress) {
      const invariant = findViolation(progress, message);
      if (invariant === null) continue;
      const values = JSON.stringify({ ...progress.view(), recovery: progress.recovery });
      throw new Error(`Progress on node ${this.id} violates "${invariant}": ${values}`);
    }
    send.call(this, message);
  };
}

function findViolation(progress: Progress, message: Message): string | null {
  const { id, state, matchIndex, nextIndex, pendingSnapshot, inflights } = progress;
  const { acknowledgedIndex, isActive: isRecovering } = progress.recovery;
  const now = { matchIndex, acknowledgedIndex, isRecovering };
  const before = previous.get(progress) ?? now;
  previous.set(progress, now);

  if (matchIndex >= nextIndex) return "matchIndex < nextIndex";
  const hasEntriesInFlight = state === "replicate" && matchIndex + 1 < nextIndex;
  if (hasEntriesInFlight !== inflights.count > 0) return "inflights holds the entries in flight";

  const beginsSnapshot = message.type === "InstallSnapshot" && message.to === id;
  if (beginsSnapshot && pendingSnapshot >= nextIndex) return "pendingSnapshot < nextIndex";
  if (state !== "snapshot" && pendingSnapshot !== 0) return "pendingSnapshot is 0 outside snapshot";

  if (matchIndex < before.matchIndex && !isRecovering && !before.isRecovering)
    return "matchIndex decreases only in a recovery";

  if (id !== message.from && matchIndex > acknowledgedIndex)
    return "matchIndex <= acknowledgedIndex";
  if (acknowledgedIndex < before.acknowledgedIndex) return "acknowledgedIndex never decreases";
  return null;
}
