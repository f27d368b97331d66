// Runs one node in the directory given as argument, and prints its count after each command.
import { writeSync } from "node:fs";
import { defineStore, startNode, table } from "@octopii/store";
import { lmdbEngine } from "../src/index.js";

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
writeSync(1, `${JSON.stringify(await node.queries.inspect(undefined, options))}\n`);
for (;;) writeSync(1, `${await node.commands.add(undefined, options)}\n`);
