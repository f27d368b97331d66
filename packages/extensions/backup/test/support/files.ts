import { createHash } from "node:crypto";
import { keyValueStore, type Node, restoreBackup } from "@octopii/core";
import { createCluster } from "@octopii/test-helpers/simulated-cluster";

/** A Node.js stream waits for `process.nextTick()`, which only this mode of a simulation runs. */
export const withStreams = { microtasks: "portable" } as const;

/** Returns bytes that depend on `seed`, and repeat at no block boundary. */
export const createBytes = (seed: string, size: number): Buffer =>
  Buffer.alloc(size, createHash("sha256").update(seed).digest().subarray(0, 31));

export const hash = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");

/** Reads every file, and returns the hash of its bytes or the code of its error, by name. */
async function readFiles({ files }: Pick<Node, "files">): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const { name } of await files.list())
    try {
      const digest = createHash("sha256");
      for await (const chunk of await files.open(name)) digest.update(chunk);
      found[name] = digest.digest("hex");
    } catch (error) {
      found[name] = (error as { code: string }).code;
    }
  return found;
}

/** Restores the bytes of a backup file to a new cluster of one node, and starts it. */
export async function startRestored(backup: Uint8Array) {
  const cluster = createCluster(keyValueStore, { size: 1, seed: 2, simulation: withStreams });
  const host = cluster.getProcess(1);
  host.disk.restore(new Map([["/today.backup", backup]]));
  const info = await cluster.run(restoreBackup("/today.backup", cluster.getOptions(1), host));
  cluster.crash(1);
  await cluster.start();
  const node = await cluster.elect();
  return { ...cluster, info, node, readFiles: () => cluster.run(readFiles(node)) };
}
