import { defineStore, openStore, table } from "../../src/index.ts";

// Usage: application.ts DIRECTORY script|server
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
  }),
  { directory, requestTimeoutMs: 60_000 },
);

if (mode === "server") await store.start();
// The process must wait for this write although nothing awaits it.
store.commands.add().then(console.log, (error) => console.log(error.code));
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
