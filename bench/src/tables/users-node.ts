/**
 * A node of {@link defineUsers}. Its arguments are the directory with its files, its engine, its
 * number of indexes, and `--http PORT` for the probes. A file named `deployed` adds an index.
 */
import { existsSync, readdirSync, statSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { startNode } from "@octopii/store";
import { lmdbEngine } from "@octopii/store-lmdb";
import { readNodeOptions } from "../cluster/node-options.js";
import { defineUsers } from "./users.js";

const [home = "", engine, indexCount, , port] = process.argv.slice(2);
const store = defineUsers(Number(indexCount) + Number(existsSync(join(home, "deployed"))));
const options = { ...readNodeOptions(home), ...(engine === "lmdb" && { engine: lmdbEngine() }) };
const starting = startNode(store, options);
const delays = monitorEventLoopDelay({ resolution: 1 });

const probes = {
  async watchBlocks() {
    delays.reset();
    return delays.enable();
  },
  /** A new leader starts to build at once, so this cannot wait for another request. */
  async watchBlocksOnceLeader() {
    const { cluster } = await starting;
    while (!cluster.isLeader) await sleep(1);
    return delays.enable();
  },
  async takeLongestBlockMs() {
    delays.disable();
    return delays.max / 1e6;
  },
  async readBytes() {
    globalThis.gc?.();
    // V8 returns freed pages to the system in the background.
    await sleep(500);
    const { heapUsed, external, rss } = process.memoryUsage();
    const files = readdirSync(home, { recursive: true, encoding: "utf8" });
    const database = files.find((file) => file.endsWith("data.mdb"));
    const disk = database === undefined ? 0 : statSync(join(home, database)).blocks * 512;
    return { allocated: heapUsed + external, rss, disk };
  },
};
export type Probes = typeof probes;

createServer(({ url = "" }, response) => {
  response.setHeader("connection", "close");
  const probe: () => Promise<unknown> = probes[url.slice(1) as keyof Probes];
  void probe().then((result) => response.end(JSON.stringify(result)));
}).listen(Number(port), "127.0.0.1");
const node = await starting;
process.once("SIGTERM", () => void node.close().finally(() => process.exit()));
