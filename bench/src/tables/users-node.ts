/** A node of the users' store. Arguments: its options, the port of its probes, and its engine. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import * as store from "@octopii/store";
import { lmdbEngine } from "@octopii/store-lmdb";
import { serveProbes } from "../cluster/serve-probes.ts";
import { defineUsersStore } from "./users.ts";

const [json = "", port, engine] = process.argv.slice(2);
const options = JSON.parse(json);

/** Returns the size of LMDB's file, or else the resident memory. */
async function measureBytes(): Promise<number> {
  globalThis.gc?.();
  // LMDB commits in batches, and V8 returns freed pages to the system in the background.
  await sleep(1_000);
  const files = readdirSync(options.directory, { recursive: true, encoding: "utf8" });
  const database = files.find((file) => file.endsWith("data.mdb"));
  return database
    ? statSync(join(options.directory, database)).blocks * 512
    : process.memoryUsage.rss();
}

const probes = { measureBytes };
export type UsersProbes = typeof probes;

serveProbes(Number(port), probes);
await store.startNode(defineUsersStore(store), {
  ...options,
  ...(engine === "lmdb" && { engine: lmdbEngine() }),
});
