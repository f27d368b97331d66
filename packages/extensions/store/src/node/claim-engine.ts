import type { Engine } from "../data/engine/engine.js";

/** The node that uses each engine in memory. An engine on disk detects a second node itself. */
const users = new WeakMap<Engine, object>();

/**
 * Reserves an engine in memory for a node, because two nodes would overwrite each other's rows. It
 * also removes the rows of the last node that used the engine.
 */
export async function claimEngine(engine: Engine, node: object): Promise<void> {
  if (engine.persistence) return;
  if (users.has(engine))
    throw new TypeError("startNode(): another node uses options.engine. Create one for each node.");
  users.set(engine, node);
  await engine.restore(noRows());
}

/** Does nothing unless `node` has claimed the engine. */
export function releaseEngine(engine: Engine, node: object): void {
  if (users.get(engine) === node) users.delete(engine);
}

async function* noRows(): AsyncGenerator<never> {
  yield* [];
}
