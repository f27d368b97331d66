import { defineStateMachine, type StateMachineDefinition } from "@octopii/core";

type State = { items: Map<string, { value: string; writes: number }> };
type Commands = {
  fill(state: State, keys: string[]): void;
  put(state: State, input: { key: string; value: string }): number;
};

/** A typed state machine with one map. A put replaces one item. */
export const itemsMachine: StateMachineDefinition<Commands, object> = defineStateMachine({
  name: "items",
  state: { items: new Map() } as State,
  commands: {
    fill(state, keys: string[]) {
      state.items = new Map(keys.map((key) => [key, { value: "", writes: 0 }]));
    },
    put({ items }, { key, value }: { key: string; value: string }) {
      const writes = (items.get(key)?.writes ?? 0) + 1;
      items.set(key, { value, writes });
      return writes;
    },
  },
  queries: {},
});
