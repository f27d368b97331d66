import type { Scheduler } from "@octopii/interfaces";
import { encodeExpireKeys } from "../../protocol/envelope.ts";
import type { RaftGroup } from "../../replication/raft-group.ts";
import { CoreError } from "../../types/errors.ts";
import type { IdempotencyKeys } from "../../types/executor-hooks.ts";
import { type Feature, roundMs } from "../../types/feature.ts";

/** The shares of the limit at which the alarm is raised and cleared. */
const raisedShare = 0.8;
const clearedShare = 0.7;
/** Deleting this many expired keys takes about 4 ms. */
const keysPerTurn = 5_000;

/**
 * Gives a typed machine's idempotency keys the cluster's time, logs their expiry on the leader, and
 * raises `keysNearLimit`. One wrong clock cannot drop a key early: it never moves that time ahead,
 * and if it may be holding the time back, a new key is kept for that much longer.
 */
export function maintainKeys(
  group: RaftGroup,
  keys: IdempotencyKeys,
  timekeeper: { now(): number | null; readonly maxLagMs: number },
  scheduler: Pick<Scheduler, "nextTurn">,
): Feature {
  keys.getMaxLagMs = () => timekeeper.maxLagMs;
  keys.getTime = () => {
    const time = timekeeper.now();
    if (time !== null) return time;
    const message =
      "An idempotency key needs the cluster's time, which the leader does not have yet. Retry shortly.";
    throw new CoreError("OCTOPII_UNAVAILABLE", message);
  };
  const expire = async (): Promise<void> => {
    if (group.raft.status().role !== "leader") return;
    const time = Math.floor(keys.getTime());
    if (time >= keys.nextExpiry)
      await group.propose(encodeExpireKeys(time), { timeoutMs: roundMs });
  };
  let isDeleting = false;
  const deleteExpired = (): void => {
    isDeleting = group.raft.stoppedBy === null && keys.deleteExpired(keysPerTurn);
    if (isDeleting) scheduler.nextTurn(deleteExpired);
  };
  return {
    runRound() {
      if (!isDeleting) deleteExpired();
      if (keys.bytes < clearedShare * keys.maxBytes) group.alarms.clear("keysNearLimit");
      else if (keys.bytes >= raisedShare * keys.maxBytes) {
        const message = `The idempotency keys take over ${raisedShare * 100}% of their limit of ${keys.maxBytes} bytes. At the limit, commands with a new key fail. Raise idempotency.maxBytes in the definition, or return smaller results.`;
        group.alarms.raise({ type: "keysNearLimit", message });
      }
      // The next round makes up for a failure.
      if (keys.bytes > 0) expire().catch(() => undefined);
    },
  };
}
