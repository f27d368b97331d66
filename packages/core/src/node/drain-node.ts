import type { PendingWork } from "@octopii/common";
import { Handover } from "../cluster/leadership/handover.ts";
import type { RunningNode } from "./open-node.ts";

/**
 * Runs the steps of `close()` that need a running Raft group: the application's `beforeClose`, the
 * handover, and the wait for pending calls. They share the handover's deadline. Never rejects.
 *
 * A leader that simply stopped would leave the cluster without one until an election, and its
 * pending calls with unknown outcomes. The other members may be closing too, however, so the waits
 * for `beforeClose` and for pending calls end early once this node can no longer get a write
 * committed.
 */
export async function drainNode(
  node: RunningNode,
  life: { readonly pending: PendingWork; isAccepting: boolean },
): Promise<void> {
  const { id, electionTimeoutMs } = node.config;
  const { beforeClose, clock, logger } = node.dependencies;
  const handover = new Handover(node);
  let leaderlessSince: number | null = null;
  const canCommit = (): boolean => {
    const { leaderId } = node.group.raft;
    if (leaderId !== 0)
      return leaderId === id ? handover.hasQuorum() : handover.isConnected(leaderId);
    // Wait for a transfer, but not for an election: the other members may be closing too.
    leaderlessSince ??= clock.now();
    return handover.hasQuorum() && clock.now() - leaderlessSince < electionTimeoutMs / 4;
  };
  if (beforeClose !== null) {
    const controller = new AbortController();
    const run = async (): Promise<void> => beforeClose(controller.signal);
    const finished = run().catch((error: unknown) => logger.error({ error }, "beforeClose failed"));
    // Leave time for the transfer, since this node's disk may be what the application waits for.
    const until = clock.now() + (handover.deadline - clock.now()) / 3;
    const isDrained = await handover.wait(finished, () => clock.now() < until && canCommit());
    // Choosing a successor takes a round trip. Do it before the abort, while the application still
    // serves remote calls, so that those calls pause only for the transfer itself.
    if (isDrained) await handover.prepare();
    controller.abort();
  }
  life.isAccepting = false;
  node.forwarder.isResigning = true;
  await handover.run();
  node.forwarder.isResigning = false;
  await handover.wait(life.pending.waitUntilIdle(), canCommit);
}
