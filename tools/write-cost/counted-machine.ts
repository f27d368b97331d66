import type * as Core from "../../packages/core/src/index.ts";
import { payloadBytes } from "./counters.ts";

type State = { rows: Map<string, { text: string }> };
type Commands = { put(state: State, input: { key: string; text: string }): void };

/** @param core - The built package on a node, and the sources in the test's own client. */
export const defineCountedMachine = (
  core: Pick<typeof Core, "defineStateMachine">,
): Core.StateMachineDefinition<Commands, object> =>
  core.defineStateMachine({
    name: "counted",
    state: { rows: new Map() } as State,
    commands: {
      put({ rows }, { key, text }: { key: string; text: string }) {
        rows.set(key, { text });
      },
    },
    queries: {},
  });

/**
 * Returns the rows of `count` commands. Only the last is large, so that a node reports just that
 * one as stored, and so that a client's requests fit in one TLS record.
 */
export function createRows(key: string, count: number): { key: string; text: string }[] {
  return Array.from({ length: count }, (_, at) => ({
    key: `${key}-${at}`,
    text: "x".repeat(at === count - 1 ? payloadBytes : 16),
  }));
}
