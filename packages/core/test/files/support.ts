import { createHash } from "node:crypto";
import {
  asClient,
  type ClusterSettings,
  getSystem,
  members,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { createClient, type Files, keyValueStore, type StateMachine } from "../../src/index.ts";

export const mib = 1024 * 1024;

/** Returns bytes that differ by position and by `seed`. */
export const createContent = (size: number, seed = 0): Buffer =>
  createHash("shake128", { outputLength: size }).update(String(seed)).digest();

export const sha256 = (bytes: Uint8Array): string =>
  createHash("sha256").update(bytes).digest("hex");

export async function readAll(files: Files, ...call: Parameters<Files["open"]>): Promise<Buffer> {
  return Buffer.concat(await (await files.open(...call)).toArray());
}

export async function startFiles(
  settings: ClusterSettings = {},
  createMachine: () => StateMachine = keyValueStore,
) {
  // A Node.js stream waits for `process.nextTick`, which only this mode runs after every event.
  const simulation = { transport: { idleTimeoutMs: 1_000 }, microtasks: "portable" } as const;
  const cluster = await startCluster(createMachine, { simulation, ...settings });
  const { world, getProcess } = cluster;
  /** Returns the paths of a node's copies and temporary files. */
  const listCopies = (id: number): string[] => {
    const { disk } = getProcess(id);
    const folders = disk.listDirectory("/data/blobs").map((name) => `/data/blobs/${name}`);
    return folders.flatMap((folder) => disk.listDirectory(folder).map((one) => `${folder}/${one}`));
  };
  return {
    ...cluster,
    listCopies,
    countCopies: () => cluster.nodes.map(({ id }) => listCopies(id).length),
    /** Runs the world until every running node holds every file. */
    settle: async () => {
      await world.runFor(200);
      await world.runUntil(() =>
        cluster.nodes.every((node) => {
          const { files } = node.status();
          return files?.isComplete && files.missingCount === 0;
        }),
      );
    },
    connect: (role = "read-write", first = 1) => {
      const process = world.process(`${role}-${first}`, { identity: asClient(role) });
      const addresses = [...members.slice(first - 1), ...members.slice(0, first - 1)];
      return createClient({ addresses: addresses.map((one) => one.address) }, getSystem(process));
    },
  };
}

/** Makes each copy between members take a second for every 100 kB. */
export const slowCopies = { tuning: { shippingLane: { maxBytesPerSecond: 100_000 } } };
