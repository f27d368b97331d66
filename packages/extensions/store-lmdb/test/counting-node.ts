// Runs one node in the directory given as argument, and prints its count after each command.
import { defineStore, startNode, table } from "@octopii/store";
import { lmdbEngine } from "../src/index.ts";

const store = defineStore({
  name: "counting",
  tables: { count: table<number>(), rows: table<number, number>() },
  commands: {
    add: ({ db }) => {
      const count = (db.count.get("n") ?? 0) + 1;
      db.count.set("n", count);
      db.rows.set(count, count);
      return count;
    },
  },
  queries: {
    inspect: ({ db }) => {
      const count = db.count.get("n") ?? 0;
      let rows = 0;
      while (db.rows.get(rows + 1) === rows + 1) rows++;
      return { count, rows };
    },
  },
});

const node = await startNode(store, {
  id: 1,
  cluster: "development",
  directory: process.argv[2] as string,
  members: [{ id: 1, address: `127.0.0.1:${process.argv[3]}` }],
  transport: "tcp",
  dev: true,
  tickMs: 10,
  snapshotThreshold: 40,
  trailingEntries: 5,
  engine: lmdbEngine(),
});
const options = { timeoutMs: 60_000 };
/** Waits for the write. `writeSync` would throw EAGAIN if the reader fell behind. */
const print = (line: unknown) => new Promise((done) => process.stdout.write(`${line}\n`, done));
await print(JSON.stringify(await node.queries.inspect(undefined, options)));
for (;;) await print(await node.commands.add(undefined, options));
