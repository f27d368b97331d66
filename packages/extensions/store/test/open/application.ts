import { once } from "node:events";
import { defineStore, openStore, table } from "../../src/index.js";

// Usage: application.ts DIRECTORY script|server|edited|lazy [--wait]
const [directory, mode] = process.argv.slice(2) as [string, string];
const store = openStore(
  defineStore({
    name: "counter",
    tables: { counts: table<number>() },
    commands: {
      add({ db }) {
        db.counts.set("n", (db.counts.get("n") ?? 0) + 1);
        return db.counts.get("n");
      },
    },
    queries: { mode: mode === "edited" ? () => "edited" : () => "original" },
  }),
  { directory, requestTimeoutMs: 60_000 },
);

// A server that uses the store only after a line on stdin.
if (mode === "lazy") {
  console.log("waiting");
  await once(process.stdin, "data");
  await store.start();
  console.log(await store.queries.mode());
}
if (mode === "server") await store.start();
// The process must wait for this write although nothing awaits it.
store.commands.add().then(console.log, (error) => console.log(error.code));
// An open stdin keeps this script running.
if (mode === "edited" && process.argv[4] === "--wait") process.stdin.resume();
// Each line on stdin starts writes, and prints their results.
if (mode === "server") process.stdin.on("data", () => void write());

async function write(): Promise<void> {
  const results = [];
  for (let count = 0; count < 100; count++) {
    results.push(await store.commands.add());
    if (count === 0) console.log("writing");
  }
  console.log(results.join());
}
