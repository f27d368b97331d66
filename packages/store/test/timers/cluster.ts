import { createSimulation } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import { createStoreNode, type StoreDefinition, type TimerRetryOptions } from "../../src/index.js";

const members = [1, 2, 3].map((id) => ({ id, address: `n${id}:7000` }));

/** Starts three simulated nodes that snapshot often and record their error logs. */
export async function startCluster<D extends StoreDefinition>(
  definition: D,
  timers: TimerRetryOptions = {},
  seed = 1,
) {
  await prepareWalrus();
  const world = createSimulation({ seed, transport: { idleTimeoutMs: 1_000 } });
  const errors: Record<string, unknown>[] = [];
  const noop = (): void => undefined;
  const error = (fields: object, message: string) => void errors.push({ ...fields, message });
  const logger = { trace: noop, debug: noop, info: noop, warn: noop, error };
  const create = (id: number) => {
    const { clock, scheduler, random, fileSystem, transport } = world.process(`n${id}`);
    const options = { id, cluster: "test", directory: "/data", members, tickMs: 50, timers };
    const dependencies = { clock, scheduler, random, fileSystem, transport, logger };
    return createStoreNode(
      definition,
      { ...options, snapshotThreshold: 20, trailingEntries: 2 },
      dependencies,
    );
  };
  for (const { id } of members)
    world.process(`n${id}`, { identity: { name: `n${id}`, cluster: "test", nodeId: id } });
  const nodes = members.map(({ id }) => create(id));
  const run = <T>(promise: Promise<T>): Promise<T> => world.runUntilSettled(promise);
  const findLeader = () => nodes.find((node) => node.isExecuting);
  const leader = () => findLeader() as (typeof nodes)[number];
  const waitForLeader = async (): Promise<void> => {
    await world.runUntil(() => findLeader() !== undefined);
    await world.runFor(100);
  };
  await run(Promise.all(nodes.map((node) => node.start())));
  await waitForLeader();
  return {
    world,
    nodes,
    errors,
    run,
    leader,
    leaderProcess: () => world.process(`n${nodes.indexOf(leader()) + 1}`),
    /** Cuts the power of some nodes, starts them after `downMs`, and waits for a leader. */
    async restart(ids = [nodes.indexOf(leader()) + 1], downMs = 0): Promise<void> {
      for (const id of ids) world.process(`n${id}`).crash();
      await world.runFor(downMs);
      for (const id of ids) {
        world.process(`n${id}`).restart();
        nodes[id - 1] = create(id);
      }
      await run(Promise.all(ids.map(async (id) => nodes[id - 1]?.start())));
      await waitForLeader();
    },
  };
}
