import { type Monitor, monitorMethod } from "../remote/rpc/monitor.js";
import type { StoreParts } from "../schema/store-parts.js";
import { getNodeLink } from "./node-link.js";
import type { StoreNode, StoreNodeDependencies } from "./store-node.js";

/** Serves the handler of `createMonitor` to attached processes, and closes it with the node. */
export function addMonitor<Node extends StoreNode>(
  { router, cluster }: StoreParts,
  { createMonitor }: StoreNodeDependencies,
  node: Node,
): Node {
  const handler = createMonitor?.(node);
  const monitor: Monitor = async ({ method, url }) => {
    const response =
      (await handler?.fetch(new Request(url, { method }))) ??
      new Response("The process that runs the node has no createMonitor.\n", { status: 501 });
    return { status: response.status, headers: [...response.headers], body: await response.text() };
  };
  router.handle(monitorMethod, monitor);
  getNodeLink(cluster).monitor = monitor;
  if (handler === undefined) return node;
  const closeNode = node.close;
  let closing: Promise<void> | undefined;
  const close = () => (closing ??= closeNode().finally(() => handler.close()));
  return Object.assign(node, { close, [Symbol.asyncDispose]: close });
}
