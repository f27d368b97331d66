import { topic } from "@octopii/coordination";
import { defineStore, table } from "@octopii/store";

export const messages = topic<Uint8Array>("messages");

/** The store of the benchmark. Its only job calls `onStart`. */
export function defineWork(onStart: () => void = () => undefined) {
  return defineStore({
    name: "work",
    include: [messages],
    tables: { rows: table<number>() },
    commands: {
      write: ({ db, now }) => void db.rows.set("row", now),
      enqueue(context, count: number) {
        for (let i = 0; i < count; i++) context.enqueue("empty", null);
      },
      /** Each group has a job that is due in a day, and one behind it. */
      blockGroups(context, count: number) {
        for (let i = 0; i < count; i++) {
          const group = `${context.revision}-${i}`;
          context.enqueue("empty", null, { group, delayMs: 86_400_000 });
          context.enqueue("empty", null, { group });
        }
      },
    },
    jobs: { empty: (_input: null) => onStart() },
  });
}

export type Work = ReturnType<typeof defineWork>;
