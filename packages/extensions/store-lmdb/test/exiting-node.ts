// Usage: exiting-node.ts DIRECTORY closed|idle|committing
import { setTimeout as sleep } from "node:timers/promises";
import { stopFileOperations } from "@octopii/common";
import { defineStore, openStore } from "@octopii/store";
import { lmdbEngine } from "../src/index.ts";
import { RowFile } from "../src/io/row-file.ts";

const [directory, state] = process.argv.slice(2) as [string, string];
const options = { directory, engine: lmdbEngine(), requestTimeoutMs: 60_000 };
const store = openStore(defineStore({ name: "exiting" }), options);
await store.start();
if (state === "closed") await store.close();
if (state === "idle") while (!stopFileOperations()) await sleep(10);
if (state === "committing") {
  // Let the writes of the start finish, because they would also keep the locks.
  await sleep(500);
  void new RowFile(`${directory}/rows`, () => undefined).commit([], new Uint8Array(1));
}
process.exit();
