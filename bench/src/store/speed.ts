import { join } from "node:path";
import { createNode, keyValueClient, keyValueStore, type Node } from "@octopii/core";
import { createRow, type Row } from "../row.js";
import { findLeader, planCluster, readSize, withDirectory } from "./cluster.js";
import { type EngineName, startRowsNode, toKey } from "./rows-store.js";

const rounds = readSize("OCTOPII_BENCH_ROUNDS", 5);
const inFlight = 256;
const keys = Array.from({ length: 10_000 }, (_, row) => toKey(row));
const value = new Uint8Array(64).fill(1);

/** A node of a three-node cluster, and how to write one row through it. */
interface Writer {
  readonly cluster: Node;
  put(key: string): Promise<unknown>;
  close(): Promise<void>;
}

/** Compares single-row writes to core's key-value machine and to the store with each engine. */
export function benchStoreSpeed(progress: (line: string) => void): Promise<Row[]> {
  const roundMs = readSize("OCTOPII_BENCH_ROUND_MS", 2_000);
  return withDirectory(async (directory) => {
    const clusters = {
      core: await startCore(join(directory, "core")),
      memory: await startStore(join(directory, "memory"), "memory"),
      lmdb: await startStore(join(directory, "lmdb"), "lmdb"),
    };
    const samples = { core: [] as number[], memory: [] as number[], lmdb: [] as number[] };
    try {
      // Round 0 warms up the JIT compiler.
      for (let round = 0; round <= rounds; round++) {
        for (const name of ["core", "memory", "lmdb"] as const) {
          const rate = await measureRate(clusters[name], roundMs);
          if (round > 0) samples[name].push(rate);
          progress(`store-speed, round ${round} of ${rounds}: ${name} ${Math.round(rate)}/s`);
        }
      }
    } finally {
      const writers = Object.values(clusters).flat();
      await Promise.all(writers.map((writer) => writer.close()));
    }
    const rate = { unit: "1/s", better: "more" } as const;
    return [
      createRow({
        ...rate,
        name: "store/commands",
        samples: samples.memory,
        peer: { name: "core's key-value machine", samples: samples.core },
        goalRatio: 1,
      }),
      createRow({
        ...rate,
        name: "store/commands-lmdb",
        samples: samples.lmdb,
        peer: { name: "the in-memory store", samples: samples.memory },
        goalRatio: 0.5,
      }),
    ];
  });
}

async function startCore(directory: string): Promise<Writer[]> {
  const writers = (await planCluster(directory, 3)).map(async (options): Promise<Writer> => {
    const node = createNode(options, { stateMachine: keyValueStore() });
    await node.start();
    const kv = keyValueClient(node);
    return { cluster: node, put: (key) => kv.put(key, value), close: () => node.close() };
  });
  return Promise.all(writers);
}

async function startStore(directory: string, engine: EngineName): Promise<Writer[]> {
  const writers = (await planCluster(directory, 3)).map(async (options): Promise<Writer> => {
    const node = await startRowsNode(options, engine);
    const put = (key: string) => node.commands.put({ key, value });
    return { cluster: node.cluster, put, close: () => node.close() };
  });
  return Promise.all(writers);
}

/** Returns the writes per second that the leader acknowledges. */
async function measureRate(writers: readonly Writer[], durationMs: number): Promise<number> {
  const leader = writers[await findLeader(writers.map(({ cluster }) => cluster))] as Writer;
  const startedAt = performance.now();
  let count = 0;
  const write = async (): Promise<void> => {
    while (performance.now() - startedAt < durationMs)
      await leader.put(keys[count++ % keys.length] as string);
  };
  await Promise.all(Array.from({ length: inFlight }, write));
  return (1_000 * count) / (performance.now() - startedAt);
}
