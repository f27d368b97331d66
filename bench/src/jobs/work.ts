import { defineStore } from "@octopii/store";

/** The store of the benchmark. Its only job calls `onStart`. */
export function defineWork(onStart: () => void = () => undefined) {
  return defineStore({
    name: "work",
    tables: {},
    commands: {
      enqueue(context, count: number) {
        for (let i = 0; i < count; i++) context.enqueue("empty", null);
      },
    },
    jobs: { empty: (_input: null) => onStart() },
  });
}

export type Work = ReturnType<typeof defineWork>;
