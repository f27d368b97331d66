/**
 * Three nodes in one process. Arguments: `{ nodes }` with their options as JSON, the port of its
 * probes, and the checkout whose build it runs.
 */
import { hash, randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import type { Node } from "@octopii/core";
import { importCore } from "../cluster/checkouts.ts";
import { serveProbes } from "../cluster/serve-probes.ts";
import { sendInBatches, waitFor } from "../load/timing.ts";
import type { PlannedNode } from "../store/cluster.ts";

const [json = "", port, checkout = ""] = process.argv.slice(2);
const { createNode, keyValueStore, restoreBackup } = await importCore(checkout);
const plans: [PlannedNode, PlannedNode, PlannedNode] = JSON.parse(json).nodes;
const backupPath = `${plans[0].directory}.backup`;
const fileBytes = 4_096;
let fileCount = 0;

async function start(plan: PlannedNode): Promise<Node> {
  // Without trailing entries, an empty member gets a snapshot, and no file through the log.
  const options = { ...plan, trailingEntries: 0, requestTimeoutMs: 60_000 };
  const node = createNode(options, { stateMachine: keyValueStore() });
  await node.start();
  return node;
}

const nodes = (await Promise.all(plans.map(start))) as [Node, Node, Node];

function hasAllFiles(node: Node): boolean {
  const { files } = node.status();
  return files?.isComplete === true && files.count === fileCount && files.missingCount === 0;
}

async function measureCpuMs(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

/** Each but `fill` returns the milliseconds of CPU time that the process has used for its job. */
export type BulkProbes = Record<"fetch" | "backup" | "restore", () => Promise<number>> & {
  fill(count: number): Promise<void>;
};

serveProbes(Number(port), {
  async fill(count) {
    fileCount = count;
    // As with uploads, the order of the names is unrelated to that of the puts.
    await sendInBatches({ count, size: 1, inFlight: 64 }, (at) =>
      nodes[0].files.put(hash("sha1", String(at)), randomBytes(fileBytes)),
    );
    await waitFor(() => nodes.every(hasAllFiles));
    await Promise.all(nodes.map((node) => node.snapshot()));
    await nodes[0].backup(backupPath);
  },
  async fetch() {
    await nodes[2].close();
    rmSync(plans[2].directory, { recursive: true });
    await Promise.all([nodes[0].snapshot(), nodes[1].snapshot()]);
    return measureCpuMs(async () => {
      nodes[2] = await start(plans[2]);
      await waitFor(() => hasAllFiles(nodes[2]));
    });
  },
  backup: () => measureCpuMs(() => nodes[0].backup(backupPath)),
  async restore() {
    const directory = `${plans[0].directory}.restored`;
    const cpuMs = await measureCpuMs(() => restoreBackup(backupPath, { ...plans[0], directory }));
    rmSync(directory, { recursive: true });
    return cpuMs;
  },
} satisfies BulkProbes);
