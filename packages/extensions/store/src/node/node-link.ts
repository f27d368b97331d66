import type { EngineReader } from "../data/engine/engine.ts";
import type { Link } from "../remote/client/link.ts";
import type { Monitor } from "../remote/rpc/monitor.ts";

/**
 * Makes single attempts on a node in this process. The node's public methods retry only until it
 * closes. `openStore` retries over this link instead, so that a call continues on the next node.
 */
export interface NodeLink extends Link {
  /** The rows that the node has applied. */
  readonly rows: EngineReader;
  closeWorkers(): Promise<void>;
  readonly monitor: Monitor;
}

/** The link of each store node. */
export const nodeLinks: WeakMap<object, NodeLink> = new WeakMap();
