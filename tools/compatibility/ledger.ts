/** The store in the fixtures. Add tables and commands if needed, but do not change any. */
import { coordination, withCron } from "../../packages/extensions/coordination/src/index.ts";
import { defineStore, table } from "../../packages/extensions/store/src/index.ts";

/** One value of each type that a row can hold. */
export const richValue = {
  text: "naïve 🐙",
  numbers: [0, -1, 1.5, 2 ** 40, 2n ** 70n],
  flags: [true, false, null, undefined],
  bytes: new Uint8Array([0, 255]),
  date: new Date(1_700_000_000_123),
  map: new Map([[1, "one"]]),
  set: new Set(["a"]),
};
export const rowKeys = [-1.5, 7, "a\0\x01é", ["tuple", 2]];

/** @param deliver - Runs the job `send`. */
export function defineLedger(deliver: (text: string) => Promise<void>) {
  const definition = defineStore({
    name: "ledger",
    include: [coordination()],
    tables: { totals: table<number>(), values: table<unknown, (typeof rowKeys)[number]>() },
    commands: {
      add({ db }, { name, amount }: { name: string; amount: number }) {
        db.totals.set(name, (db.totals.get(name) ?? 0) + amount);
        return db.totals.get(name);
      },
      fill({ db }, value: unknown) {
        for (const key of rowKeys) db.values.set(key, value);
      },
      remove: ({ db }, name: string) => db.totals.delete(name),
      refuse: ({ reject }) => reject("REFUSED", { limit: 3 }),
      send: ({ enqueue }, text: string) => enqueue("send", text),
      addLater: ({ schedule }, afterMs: number) =>
        schedule({ key: "later", afterMs }, "add", { name: "timer", amount: 1 }),
      tick: ({ db }) => db.totals.set("cron", (db.totals.get("cron") ?? 0) + 1),
    },
    queries: {
      total: ({ db }, name: string) => db.totals.get(name),
      values: ({ db }) => db.values.range(),
      deadLetters: ({ jobs }) => jobs.list({ name: "send", state: "failed" }).jobs,
    },
    jobs: { send: { maxAttempts: 1, timeoutMs: 60_000, run: (text: string) => deliver(text) } },
  });
  return withCron(definition, { tick: { schedule: "2 0 1 1 *" } });
}
