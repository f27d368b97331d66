import type { EngineReader } from "../data/engine/engine.js";
import type { Link } from "../remote/client/connect.js";
import type { Monitor } from "../remote/rpc/monitor.js";
import type { StoreParts } from "../schema/store-parts.js";

/**
 * Makes single attempts on a node in this process. The node's public methods retry only until it
 * closes. `openStore` retries over this link instead, so that a call continues on the next node.
 */
export interface NodeLink extends Link {
  /** The rows that the node has applied. */
  readonly rows: EngineReader;
  closeWorkers(): Promise<void>;
  monitor?: Monitor;
}

const links = new WeakMap<object, NodeLink>();

export const getNodeLink = (node: object): NodeLink => links.get(node) as NodeLink;

/** Records a node's link for {@link getNodeLink}. */
export function addNodeLink({ cluster, machine }: StoreParts, calls: Omit<NodeLink, "rows">): void {
  links.set(cluster, { ...calls, rows: machine.rows });
}
