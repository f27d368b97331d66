import { runContained } from "@octopii/common";
import { vi } from "vitest";
import { defineStateMachine } from "../../src/index.js";

/**
 * Returns a node's dependency `runContained` as `guard`, and whether the caller runs under it.
 * @param limitMs - Replaces the node's time limit.
 */
export function createGuardSpy(limitMs = 1_000) {
  let isGuarded = false;
  const guard = vi.fn((work: () => unknown) => {
    isGuarded = true;
    try {
      return runContained(work, limitMs);
    } finally {
      isGuarded = false;
    }
  });
  return { guard, isGuarded: () => isGuarded };
}

/** Defines a list that records the runs of its command. The item "bad" calls `misbehave`. */
export function defineSpiedList(misbehave: (isGuarded: boolean) => void, limitMs?: number) {
  const runs: string[] = [];
  const { guard, isGuarded } = createGuardSpy(limitMs);
  const list = defineStateMachine({
    name: "list",
    state: [] as string[],
    commands: {
      push(items, item: string): number {
        runs.push(isGuarded() ? `guarded ${item}` : item);
        items.push(item);
        if (item === "bad") misbehave(isGuarded());
        return items.length;
      },
    },
    queries: { all: (items) => items, isGuarded },
  });
  return { list, runs, guard };
}
