import type { Node } from "@octopii/core";
import { type Engine, noRows } from "../data/engine/engine.js";

/** The last node of each engine in memory. An engine on disk detects a second node itself. */
const claims = new WeakMap<Engine, { readonly node: Node; readonly emptied?: Promise<void> }>();
const closedNodes = new WeakSet<Node>();

/**
 * Starts a node. It first reserves an engine in memory, because two nodes would overwrite each
 * other's rows, and removes the rows of the last node that used the engine.
 */
export function startWithEngine(engine: Engine, node: Node): Promise<void> {
  if (engine.persistence || closedNodes.has(node)) return node.start();
  const last = claims.get(engine)?.node;
  if (last === undefined) claims.set(engine, { node });
  else if (closedNodes.has(last)) claims.set(engine, { node, emptied: engine.restore(noRows()) });
  else if (last !== node)
    throw new TypeError("Another node uses options.engine. Create one for each node.");
  const emptied = claims.get(engine)?.emptied;
  return emptied ? emptied.then(() => node.start()) : node.start();
}

/** Lets another node use the engine of a node that has closed. */
export function releaseEngine(node: Node): void {
  closedNodes.add(node);
}
