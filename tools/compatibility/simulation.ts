import {
  createSimulation,
  type SimulatedProcess,
  type World,
} from "../../packages/testkit/testing/src/index.js";
import { prepareWalrus } from "../../packages/walrus/src/index.js";
import type { Files } from "./fixture.js";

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
