import { runContained } from "@octopii/machine-common";
import { vi } from "vitest";
import { defineStateMachine } from "../../src/index.ts";

/**
 * Returns a node's dependency `runContained` as `watchdog`, and whether the caller runs under it.
 * @param limitMs - Replaces the node's time limit.
 */
export function createWatchdogSpy(limitMs = 1_000) {
  let isWatched = false;
  const watchdog = vi.fn((work: () => unknown) => {
    isWatched = true;
    try {
      return runContained(work, limitMs);
    } finally {
      isWatched = false;
    }
  });
  return { watchdog, isWatched: () => isWatched };
}

/** Defines a list that records the runs of its command. The item "bad" calls `misbehave`. */
export function defineSpiedList(misbehave: (isWatched: boolean) => void, limitMs?: number) {
  const runs: string[] = [];
  const { watchdog, isWatched } = createWatchdogSpy(limitMs);
  const list = defineStateMachine({
    name: "list",
    state: [] as string[],
    commands: {
      push(items, item: string): number {
        runs.push(isWatched() ? `watched ${item}` : item);
        items.push(item);
        if (item === "bad") misbehave(isWatched());
        return items.length;
      },
    },
    queries: { all: (items) => items, isWatched },
  });
  return { list, runs, watchdog };
}
