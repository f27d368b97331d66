import { createSimulation, type SimulatedProcess, type World } from "@octopii/testing";
import {
  createNode,
  type KeyValueStore,
  keyValueStore,
  type Node,
  type NodeDependencies,
  type NodeEvent,
  type NodeOptions,
  type StateMachine,
} from "../../src/index.js";

export const members = [1, 2, 3].map((id) => ({ id, address: `n${id}:7000` }));
export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const text = (value: Uint8Array | null): string | null =>
  value === null ? null : new TextDecoder().decode(value);

/** A running cluster. */
export interface TestCluster {
  readonly world: World;
  readonly nodes: Node[];
  readonly events: NodeEvent[][];
  leader(): Node;
  follower(): Node;
}

/** Creates a node in a simulated process without starting it. Its events go to `events`. */
export function createTestNode(
  process: SimulatedProcess,
  id: number,
  stateMachine: StateMachine,
  events: NodeEvent[] = [],
  overrides: Partial<NodeOptions> = {},
  dependencies: Partial<NodeDependencies> = {},
): Node {
  const { clock, scheduler, random, fileSystem, transport } = process;
  const options = { id, cluster: "test", directory: "/data", members, tickMs: 20, ...overrides };
  return createNode(options, {
    stateMachine,
    clock,
    scheduler,
    random,
    fileSystem,
    transport,
    onEvent: (event) => events.push(event),
    ...dependencies,
  });
}

/** Returns the process options that give a simulated process the identity of node `id`. */
export const createIdentity = (id: number) => ({
  identity: { name: `n${id}`, cluster: "test", nodeId: id },
});

/** The process options of a client with the `admin` role. */
export const adminIdentity = {
  identity: { name: "client", cluster: "test", nodeId: null, role: "admin" },
} as const;

/** Starts a three-node cluster and waits until every node knows the leader. */
export async function startCluster(
  seed: number,
  makeStateMachine: () => StateMachine = keyValueStore,
  overrides: Partial<NodeOptions> = {},
  getDependencies: (id: number) => Partial<NodeDependencies> = () => ({}),
): Promise<TestCluster> {
  const world = createSimulation({ seed, transport: { idleTimeoutMs: 1_000 } });
  const events: NodeEvent[][] = [[], [], []];
  const nodes = members.map(({ id }, i) =>
    createTestNode(
      world.process(`n${id}`, createIdentity(id)),
      id,
      makeStateMachine(),
      events[i],
      overrides,
      getDependencies(id),
    ),
  );
  await world.runUntilSettled(Promise.all(nodes.map((node) => node.start())));
  const leader = (): Node | undefined => nodes.find((node) => node.status().role === "leader");
  await world.runUntil(
    () => leader() !== undefined && nodes.every((node) => node.status().leaderId !== 0),
  );
  const expectNode = (node: Node | undefined): Node => {
    if (node === undefined) throw new Error("no such node");
    return node;
  };
  return {
    world,
    nodes,
    events,
    leader: () => expectNode(leader()),
    follower: () => expectNode(nodes.find((node) => node.status().role === "follower")),
  };
}

/** Creates a joining node in its own process, without starting it. */
export function createJoiningNode(
  { world }: TestCluster,
  id: number,
  overrides: Partial<NodeOptions> = {},
): { node: Node; store: KeyValueStore } {
  const store = keyValueStore();
  const own = { id, address: `n${id}:7000` };
  return {
    node: createTestNode(world.process(`n${id}`, createIdentity(id)), id, store, [], {
      members: [own],
      join: true,
      ...overrides,
    }),
    store,
  };
}

/** Creates a logger that records the messages of its warnings. */
export function createRecordingLogger() {
  const warnings: string[] = [];
  const noop = (): void => undefined;
  const warn = (_: unknown, warning: string): void => void warnings.push(warning);
  return {
    warnings,
    logger: { trace: noop, debug: noop, info: noop, error: noop, warn },
  };
}
