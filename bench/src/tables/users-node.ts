/**
 * A node of {@link usersStore}. Its arguments are the directory with its files, its engine, and
 * optionally `--http PORT`, where it answers each request with the bytes that it uses.
 */
import { readdirSync, statSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { startNode } from "@octopii/store";
import { lmdbEngine } from "@octopii/store-lmdb";
import { readNodeOptions } from "../cluster/node-options.js";
import { usersStore } from "./users.js";

const [home = "", engine, , port] = process.argv.slice(2);

/** Returns the size of LMDB's file, or else the resident memory. */
async function measureBytes(): Promise<number> {
  globalThis.gc?.();
  // LMDB commits in batches, and V8 returns freed pages to the system in the background.
  await sleep(1_000);
  const files = readdirSync(home, { recursive: true, encoding: "utf8" });
  const database = files.find((file) => file.endsWith("data.mdb"));
  return database ? statSync(join(home, database)).blocks * 512 : process.memoryUsage.rss();
}

if (port !== undefined)
  createServer((_, response) => {
    response.setHeader("connection", "close");
    void measureBytes().then((bytes) => response.end(`${bytes}`));
  }).listen(Number(port), "127.0.0.1");
const options = { ...readNodeOptions(home), ...(engine === "lmdb" && { engine: lmdbEngine() }) };
const node = await startNode(usersStore, options);
process.once("SIGTERM", () => void node.close().finally(() => process.exit()));
