import { defineStateMachine } from "@octopii/core";

/** Counts how often each key was written. `onRun` runs inside the command. */
export const defineLedger = (onRun: (key: string) => void = () => undefined) =>
  defineStateMachine({
    name: "ledger",
    state: new Map<string, number>(),
    commands: {
      write(counts, key: string) {
        counts.set(key, (counts.get(key) ?? 0) + 1);
        onRun(key);
      },
    },
    queries: { count: (counts, keys: string[]) => keys.map((key) => counts.get(key) ?? 0) },
  });
