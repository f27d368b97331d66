/** A node in a process of its own. Its messages name one of `actions`, and it sends the result. */

import { createCipheriv, createHash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
// Loaded now, so that their code does not count as the memory of a file.
import "@aws-sdk/client-s3";
import "age-encryption";
import { noopLogger } from "@octopii/common";
import { createNode, keyValueStore, type Node, restoreBackup } from "@octopii/core";
import { continuousBackup, replayBackup } from "../../src/index.ts";
import { serveActions } from "./process-actions.ts";

const options = JSON.parse(process.argv[2] as string);
const zeros = Buffer.alloc(64 * 1024);
let node: Node;
let baseline = 0;
let peak = 0;
setInterval(() => {
  peak = Math.max(peak, process.memoryUsage.rss());
}, 20);

/** Yields random bytes that depend only on the name, so that any process can check them. */
async function* generate(name: string, size: number): AsyncGenerator<Uint8Array> {
  const key = createHash("sha256").update(name).digest();
  const cipher = createCipheriv("aes-256-ctr", key, zeros.subarray(0, 16));
  for (let left = size; left > 0; left -= zeros.length) {
    yield cipher.update(zeros.subarray(0, left));
    // Hashing a large file in microtasks would block the node until its other calls time out.
    if (left > zeros.length) await nextTurn();
  }
}

async function hash(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const digest = createHash("sha256");
  for await (const chunk of chunks) digest.update(chunk);
  return digest.digest("hex");
}

async function forEach<Item>(items: Item[], run: (item: Item) => Promise<unknown>): Promise<void> {
  const queue = items.values();
  const work = async (): Promise<void> => {
    for (const item of queue) await run(item);
  };
  await Promise.all(Array.from({ length: 64 }, work));
}

const actions = {
  async start() {
    const error = (fields: object, message: string) =>
      console.error(`  Node ${options.id}: ${message} ${JSON.stringify(fields).slice(0, 160)}`);
    const logger = { ...noopLogger, error };
    node = createNode(options, { stateMachine: keyValueStore(), continuousBackup, logger });
    await node.start();
  },
  status: async () => node.status(),
  /** Repeats a put whose outcome a change of leader has left unknown. */
  put: (names: string[], size: number) =>
    forEach(names, async (name) => {
      const put = () => node.files.put(name, generate(name, size), { replace: true });
      await put().catch(put).catch(put);
    }),
  /** Reads every file, and returns their number and size. Throws if one has other bytes. */
  async verify() {
    const found = { count: 0, bytes: 0 };
    for (let page = await node.files.list(); page.length > 0;) {
      await forEach(page, async ({ name, size, checksum }) => {
        const expected = await hash(generate(name, size));
        if (checksum !== expected || (await hash(await node.files.open(name))) !== expected)
          throw new Error(`${name} has other bytes`);
        found.count++;
        found.bytes += size;
      });
      page = await node.files.list({ after: page.at(-1)?.name as string });
    }
    return found;
  },
  backup: (path: string) => node.backup(path),
  replay: (source: { destination: string; privateKey: string }, path: string) =>
    replayBackup(source, path, { createStateMachine: keyValueStore }),
  restore: (path: string) => restoreBackup(path, options),
  async resetMemory() {
    baseline = process.memoryUsage.rss();
    peak = baseline;
  },
  /** Returns by how many bytes the peak of the resident memory exceeds that at the last reset. */
  measureMemory: async () => peak - baseline,
};

export type Actions = typeof actions;

serveActions(actions);
