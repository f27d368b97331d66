import { defineStore, table } from "../../src/index.ts";

export const board = defineStore({
  name: "board",
  tables: { notes: table<string>(), filler: table<string>() },
  commands: {
    write({ db }, rows: [string, string | null][]) {
      for (const [key, value] of rows) {
        if (value === null) db.notes.delete(key);
        else db.notes.set(key, value);
      }
    },
    fill: ({ db }, key: number) => db.filler.set(String(key), "x".repeat(200)),
    fail({ db, reject }) {
      db.notes.set("a/0", "rolled back");
      return reject("NO");
    },
  },
  queries: { revision: ({ revision }) => revision },
});

/** Returns the first `count` items and leaves the loop. */
export async function take<T>(items: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const item of items) if (taken.push(item) === count) break;
  return taken;
}
