import type { Node } from "@octopii/core";
import type { RpcRouter } from "@octopii/rpc";
import type { HandlerStats } from "../../definition/operations.js";
import { boundsMs } from "../../execution/executor/call-counter.js";
import type { Handlers } from "../../execution/executor/handlers.js";
import { handlerStatsMethod, handlerTotalsMethod } from "./protocol.js";

/** A member that is down delays the response by this much at most. */
const maxWaitMs = 1_000;

/** Collects the totals from the members, because a client may be unable to reach them all. */
export function serveHandlerStats(router: RpcRouter, cluster: Node, handlers: Handlers): void {
  const readOwn = () => handlers.readTotals().filter(({ calls }) => calls > 0);
  router.handle(handlerTotalsMethod, readOwn);
  router.handle(handlerStatsMethod, async (_request, context): Promise<HandlerStats> => {
    const timeoutMs = Math.min(maxWaitMs, context.remainingMs() / 2);
    const read = async (id: number) =>
      id === cluster.id ? readOwn() : cluster.call(id, handlerTotalsMethod, null, { timeoutMs });
    const nodes = cluster
      .status()
      .members.map(async ({ id }) => ({ id, handlers: await read(id).catch(() => undefined) }));
    return { boundsMs, nodes: await Promise.all(nodes) };
  });
}
