import { createSimulation, type World } from "@octopii/testing";
import { prepareWalrus } from "@octopii/walrus";
import {
  createStoreNode,
  type StoreDefinition,
  type StoreNode,
  type StoreNodeDependencies,
  type StoreNodeOptions,
} from "../../src/index.js";

export const members = [1, 2, 3].map((id) => ({ id, address: `n${id}:7000` }));

/** Three nodes in a simulated world. */
export interface TestCluster<D extends StoreDefinition> {
  readonly world: World;
  readonly nodes: StoreNode<D>[];
  /** Runs the world until the promise settles. */
  run<T>(promise: Promise<T>): Promise<T>;
  /** Runs the world until a node executes commands, and returns it. */
  elect(): Promise<StoreNode<D>>;
  leader(): StoreNode<D>;
  follower(): StoreNode<D>;
  /** Closes a node and starts it again on the same disk, optionally with other code. */
  restart(id: number, definition?: StoreDefinition): Promise<StoreNode<D>>;
}

/** Starts a cluster and waits until its leader executes commands. */
export async function startCluster<D extends StoreDefinition>(
  definition: D,
  getOptions: (id: number) => Partial<StoreNodeOptions> = () => ({}),
  getDependencies: (id: number) => StoreNodeDependencies = () => ({}),
  seed = 1,
): Promise<TestCluster<D>> {
  await prepareWalrus();
  const world = createSimulation({ seed, transport: { idleTimeoutMs: 1_000 } });
  const spawn = (id: number) =>
    world.process(`n${id}`, { identity: { name: `n${id}`, cluster: "test", nodeId: id } });
  const processes = members.map(({ id }) => spawn(id));
  const create = (id: number, code: D): StoreNode<D> => {
    const { clock, scheduler, random, fileSystem, transport } = expectFound(processes[id - 1]);
    return createStoreNode(
      code,
      { id, cluster: "test", directory: "/data", members, tickMs: 20, ...getOptions(id) },
      { clock, scheduler, random, fileSystem, transport, ...getDependencies(id) },
    );
  };
  const nodes = members.map(({ id }) => create(id, definition));
  const run = <T>(promise: Promise<T>): Promise<T> => world.runUntilSettled(promise);
  const leader = () => expectFound(nodes.find((node) => node.isExecuting));
  const elect = async () => {
    await world.runUntil(() => nodes.some((node) => node.isExecuting));
    return leader();
  };
  await run(Promise.all(nodes.map((node) => node.start())));
  await elect();
  return {
    world,
    nodes,
    run,
    elect,
    leader,
    follower: () => expectFound(nodes.find((node) => !node.cluster.isLeader)),
    async restart(id, code = definition) {
      await run(expectFound(nodes[id - 1]).close());
      world.process(`n${id}`).crash();
      processes[id - 1] = world.process(`n${id}`).restart();
      const node = create(id, code as D);
      nodes[id - 1] = node;
      await run(node.start());
      return node;
    },
  };
}

function expectFound<T>(value: T | undefined): T {
  if (value === undefined) throw new Error("No such node");
  return value;
}
