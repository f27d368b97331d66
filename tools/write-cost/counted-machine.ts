import type * as Core from "../../packages/core/src/index.ts";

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
