import type { RpcRouter } from "@octopii/rpc";
import type { Settings } from "../options/settings.js";
import { maxPositionPollMs, positionMethod } from "../protocol/methods.js";
import { wrapHandler } from "./node-service.js";
import { catchUpForQuery, type Parts } from "./query-runner.js";

/** Further polls do not wait, which leaves handler slots for commands. A client has one poll. */
const maxWaitingPolls = 4_096;

/**
 * Serves `positionMethod`, from which a client learns when to repeat its live queries.
 * @param closed - Aborts when the node starts to close, which also ends the waits.
 */
export function servePosition(
  router: RpcRouter,
  node: Parts,
  { config, dependencies }: Settings<"scheduler">,
  closed: AbortSignal,
): void {
  const { raft, stateMachine } = node.group;
  const { changes, hooks } = stateMachine;
  // The index alone is not enough. A restored cluster reuses indexes, other code may compute
  // another result, and a repair replaces the state without a new entry.
  const getPosition = (): string => {
    const replica = [node.bootstrap.clusterId, config.id, hooks?.release.number];
    return [...replica, raft.status().appliedIndex, changes.count].join("/");
  };
  let waitingPolls = 0;
  const waitForChange = async (waitMs: number): Promise<void> => {
    const expiry = new AbortController();
    const timer = dependencies.scheduler.setTimer(waitMs, () => expiry.abort());
    waitingPolls++;
    await changes.waitBeyond(changes.count, expiry.signal);
    waitingPolls--;
    timer.cancel();
  };
  router.handle(
    positionMethod,
    wrapHandler(async ({ known, waitMs }, _options, context) => {
      const limits = { timeoutMs: context.remainingMs(), signal: context.signal };
      // A member that is cut off or halted sees no changes. It fails here, and its client moves.
      if (known !== null) await catchUpForQuery(node, "linearizable", limits, context);
      stateMachine.expectWorking();
      const mayWait = waitMs > 0 && waitingPolls < maxWaitingPolls && !closed.aborted;
      if (mayWait && known === getPosition())
        await waitForChange(Math.min(Math.ceil(waitMs), maxPositionPollMs));
      closed.throwIfAborted();
      return { position: getPosition(), canRepeat: stateMachine.canRepeatQuery };
    }),
  );
}
