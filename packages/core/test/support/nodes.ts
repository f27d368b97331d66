import {
  asNode,
  listForJoin,
  members,
  type TestCluster,
} from "@octopii/test-helpers/simulated-cluster";
import type { SimulatedProcess } from "@octopii/testing";
import {
  createNode,
  keyValueStore,
  type Node,
  type NodeDependencies,
  type NodeEvent,
  type NodeOptions,
  type StateMachine,
} from "../../src/index.ts";
import type { KeyValueStore } from "../../src/machines/key-value/key-value-store.ts";

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const text = (value: Uint8Array | null): string | null =>
  value === null ? null : new TextDecoder().decode(value);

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
export const createIdentity = (id: number) => ({ identity: asNode(id) });

/** The process options of a client with the `admin` role. */
export const adminIdentity = {
  identity: { name: "client", cluster: "test", nodeId: null, role: "admin" },
} as const;

/** Creates a joining node in its own process, without starting it. */
export function createJoiningNode(
  { world }: Pick<TestCluster, "world">,
  id: number,
  overrides: Partial<NodeOptions> = {},
): { node: Node; store: KeyValueStore } {
  const store = keyValueStore();
  const own = { id, address: `n${id}:7000` };
  return {
    node: createTestNode(world.process(`n${id}`, createIdentity(id)), id, store, [], {
      members: listForJoin(own.id, own.address),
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
