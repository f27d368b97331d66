import { execFile, spawn } from "node:child_process";
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { NodeStatus } from "@octopii/core";
import { expect, vi } from "vitest";

export const example = fileURLToPath(new URL("..", import.meta.url));
export const waitLimit = { timeout: 120_000 };
const cli = "node_modules/@octopii/cli/dist/main.js";
export const nodeIds = [1, 2, 3];

export const hash = (bytes: Uint8Array) => createHash("sha256").update(bytes).digest("hex");

/** Returns random bytes that start like a JPEG image, which is all that the server checks. */
export const createPhoto = (size: number) =>
  Buffer.concat([Buffer.from([0xff, 0xd8, 0xff]), randomBytes(size - 3)]);

/** The value of the shop's live query. */
export interface Page {
  products: Record<string, { stock: number; photo?: { file: string; type: string } }>;
  orders: { number: number; customer: string; product: string; shippedBy?: number }[];
}

export type Shop = Awaited<ReturnType<typeof startShop>>;

/** Runs the shop as `pnpm start` does, but with free ports and a temporary directory. */
export async function startShop() {
  const directory = mkdtempSync(join(tmpdir(), "shop-"));
  const args = [cli, "dev", `--directory=${directory}`];
  args.push("--app=src/server.ts", "--intercept=demo/intercept.ts", "--port=auto", "--http=0");
  const dev = spawn(process.execPath, args, { cwd: example });
  const closed = once(dev, "close");
  let output = "";
  for (const stream of [dev.stdout, dev.stderr])
    stream.on("data", (chunk) => {
      output += chunk;
    });
  const ready = /application is at (\S+).*follower/s;
  await vi.waitUntil(() => ready.test(output) || dev.exitCode !== null, waitLimit);
  expect(output).toMatch(ready);
  const url = String(ready.exec(output)?.[1]);

  async function findLeader(): Promise<number | undefined> {
    const nodes = (await (await fetch(`${url}/demo/nodes`)).json()) as Record<string, number>[];
    return nodes.find(({ isLeader }) => isLeader)?.id;
  }
  return {
    /** The address of the proxy, which forwards each request to any running node. */
    url,
    getNodeUrl: (id: number) => `http://127.0.0.1:${Number(new URL(url).port) + id}`,
    findLeader,
    async control(id: number, action: "stop" | "start") {
      const request = { method: "POST", headers: { origin: url } };
      expect((await fetch(`${url}/demo/nodes/${id}/${action}`, request)).status).toBe(204);
    },
    /** Runs `octopii files` on the shop's cluster, and returns its output. */
    async runFiles(words: string[], input?: Buffer) {
      const all = [cli, "files", ...words, `--config=${join(directory, "client.json")}`];
      const result = promisify(execFile)(process.execPath, all, { cwd: example });
      result.child.stdin?.end(input);
      return (await result).stdout;
    },
    /** Returns what a node reports about its files, or null if it has never seen one. */
    async readFiles(id: number) {
      return (await (await fetch(`${url}/api/nodes/${id}/photos`)).json()) as
        | NodeStatus["files"]
        | null;
    },
    /** Lists the nodes whose disks have a photo, which must fit in one block of 1 MiB. */
    async listHolders(photo: Buffer) {
      const holders: number[] = [];
      for (const id of nodeIds) {
        const folder = join(directory, `node-${id}`, "data", "blobs");
        // A node creates the folder with its first copy, and removes replaced copies at any time.
        const names = await readdir(folder, { recursive: true }).catch(() => []);
        const reads = names.map((name) => readFile(join(folder, name)).catch(() => undefined));
        if ((await Promise.all(reads)).some((copy) => copy?.includes(photo))) holders.push(id);
      }
      return holders;
    },
    async close() {
      dev.kill();
      await closed;
      rmSync(directory, { recursive: true });
    },
  };
}

export function postOrder(url: string, order: object, key: string = randomUUID()) {
  const body = JSON.stringify({ customer: "Eve", product: "tea", quantity: 1, ...order });
  return fetch(`${url}/api/orders`, { method: "POST", headers: { "Idempotency-Key": key }, body });
}

export function putPhoto(url: string, product: string, bytes: Uint8Array, type = "image/jpeg") {
  const request = { method: "PUT", headers: { "Content-Type": type }, body: Buffer.from(bytes) };
  return fetch(`${url}/api/photos/${product}`, request);
}

/** Returns the checksum of the response to a request for a product's photo. */
export async function hashPhoto(url: string, product: string): Promise<string> {
  const response = await fetch(`${url}/api/photos/${product}`);
  return hash(new Uint8Array(await response.arrayBuffer()));
}

/** Returns the first value of the live query. */
export async function readPage(url: string): Promise<Page> {
  const { body } = await fetch(`${url}/api/live`);
  let text = "";
  for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk;
    const data = /^data: (.*)\n\n/m.exec(text)?.[1];
    if (data !== undefined) return JSON.parse(data);
  }
  throw new Error("The event stream ended without an event.");
}
