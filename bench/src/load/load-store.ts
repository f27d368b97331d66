import { setTimeout as sleep } from "node:timers/promises";
import { defineStore, table } from "@octopii/store";

const rowBytes = 1_000;
const value = crypto.getRandomValues(new Uint8Array(rowBytes));
const neverNotified = new Int32Array(new SharedArrayBuffer(4));

/** Blocks the event loop without using a core, so that the nodes do not slow each other. */
export const block = (ms: number): void => void Atomics.wait(neverNotified, 0, 0, ms);

/** The store of `busy`, `large` and `backup`. A job returns the number of its attempt. */
export const loadStore = defineStore({
  name: "load",
  tables: { rows: table<Uint8Array, number>() },
  commands: {
    put({ db }, keys: number[]) {
      for (const key of keys) db.rows.set(key, value);
    },
    save({ db }, { key, document }: { key: number; document: Uint8Array }) {
      db.rows.set(key, document);
      return key;
    },
    compute: (_context, ms: number) => block(ms),
    echo: (_context, value: number) => value,
  },
  queries: {
    get: ({ db }, key: number) => db.rows.get(key),
    has: ({ db }, key: number) => db.rows.get(key) !== undefined,
  },
  jobs: {
    charge: {
      async run(ms: number, { attempt, complete }): Promise<number> {
        await sleep(ms);
        return complete.echo(attempt);
      },
    },
  },
});
