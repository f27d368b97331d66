import {
  type Client,
  createClient,
  type Node,
  type NodeOptions,
} from "../../packages/core/src/index.ts";
import { createEmbeddedNode } from "../../packages/core/src/node/create-node.ts";
import type { EmbeddedNodeDependencies } from "../../packages/core/src/options/dependencies.ts";
import { type AdminClient, connectAdmin } from "../../packages/extensions/store/src/admin.ts";
import {
  createStoreNode,
  type StoreDefinition,
  type StoreNode,
} from "../../packages/extensions/store/src/index.ts";
import type { Transport } from "../../packages/interfaces/src/index.ts";
import { noopLogger } from "../../packages/internal/common/src/index.ts";
import { systemScheduler } from "../../packages/internal/system/src/index.ts";
import {
  createMemoryNetwork,
  createMemoryTransport,
  createSimulation,
  type SimulatedProcess,
  type World,
} from "../../packages/testkit/testing/src/index.ts";
import { prepareWalrus } from "../../packages/walrus/src/index.ts";
import type { Files, Format } from "./fixture.ts";

/** Runs a scenario in a world whose date is fixed, so that nothing in a fixture expires. */
export async function simulate<T>(scenario: (world: World) => Promise<T>): Promise<T> {
  await prepareWalrus();
  const world = createSimulation({ seed: 1, startWallTime: Date.UTC(2026, 0, 1) });
  return world.runUntilSettled(scenario(world));
}

export const sleep = (world: World, delayMs: number): Promise<void> =>
  new Promise((resolve) => world.scheduler().setTimer(delayMs, resolve));

/** Starts the machine of a member, or of an administrator if `nodeId` is null. */
export function spawn(
  world: World,
  nodeId: number | null,
  files: Files = new Map(),
): SimulatedProcess {
  const name = nodeId === null ? "admin" : `n${nodeId}`;
  const identity = {
    name,
    cluster: "test",
    nodeId,
    serialNumber: `1${nodeId ?? 0}`,
    ...(nodeId === null && { role: "admin" as const }),
  };
  const process = world.process(name, { identity });
  process.disk.restore(new Map([...files].map(([path, bytes]) => [`/${path}`, bytes])));
  return process;
}

/** Returns the files that would survive a power loss. */
export const copyDisk = ({ disk }: SimulatedProcess): Files =>
  new Map([...disk.durableImage()].map(([path, bytes]) => [path.slice(1), bytes]));

type DiskStep = (process: SimulatedProcess, world: World) => Promise<void>;

/** A format that is the disk of one machine. */
export const defineDisk = (record: DiskStep, verify: DiskStep): Format => ({
  record: () =>
    simulate(async (world) => {
      const process = spawn(world, 1);
      await record(process, world);
      return copyDisk(process);
    }),
  verify: (files) => simulate((world) => verify(spawn(world, 1, files), world)),
});

export const getSystem = ({ clock, scheduler, random, fileSystem }: SimulatedProcess) => ({
  clock,
  scheduler,
  random,
  fileSystem,
});

export const getDependencies = (process: SimulatedProcess) => ({
  ...getSystem(process),
  transport: process.transport,
});

/** Returns the options of one of the first `size` members. */
export const getNodeOptions = (id: number, size: number) => ({
  id,
  cluster: "test",
  directory: `/n${id}`,
  members: Array.from({ length: size }, (_, at) => ({ id: at + 1, address: `n${at + 1}:7000` })),
  tuning: { logSegmentBytes: 16_384 },
  tickMs: 20,
});

export async function startNode(
  process: SimulatedProcess,
  options: NodeOptions,
  dependencies: EmbeddedNodeDependencies,
): Promise<Node> {
  const all = { ...getDependencies(process), logger: noopLogger, ...dependencies };
  const node = createEmbeddedNode(options, all);
  await node.start();
  return node;
}

/** Starts the only member of a store. */
export async function startStore<Definition extends StoreDefinition>(
  process: SimulatedProcess,
  definition: Definition,
  options: Pick<NodeOptions, "revealErrors"> = {},
): Promise<StoreNode<Definition>> {
  const dependencies = { ...getDependencies(process), logger: noopLogger };
  const node = createStoreNode(definition, { ...getNodeOptions(1, 1), ...options }, dependencies);
  await node.start();
  return node;
}

/** Connects an administrator to the store on node 1. */
export function connectStoreAdmin(
  world: World,
  tap = (transport: Transport) => transport,
): AdminClient {
  const process = spawn(world, null);
  const dependencies = { ...getSystem(process), transport: tap(process.transport) };
  return connectAdmin({ addresses: ["n1:7000"] }, dependencies);
}

/** Connects an administrator to node 1. */
export function connect(
  world: World,
  tap = (transport: Transport) => transport,
  process = spawn(world, null),
): Client {
  return createClient(
    { addresses: ["n1:7000"] },
    { ...getSystem(process), transport: tap(process.transport) },
  );
}

/** Returns a transport for node 1 that runs in real time, as a node with LMDB must. */
export const createRealTimeTransport = () =>
  createMemoryTransport(createMemoryNetwork(systemScheduler), {
    identity: { name: "n1", cluster: "test", nodeId: 1 },
    host: "n1",
  });
