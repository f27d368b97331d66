import { defineStateMachine } from "../../packages/core/src/index.ts";
import { migratedRows } from "./application.ts";

interface State {
  registers: Map<string, string>;
  /** The ID of each command that was applied, by its position from 0. */
  ledger: Map<number, number>;
  /** How often each row was migrated. */
  migrated: Map<number, number>;
}

interface Write {
  readonly id: number;
  readonly key: string;
  readonly value: string;
  /** Null for an unconditional write. */
  readonly expected: string | null;
}

function append({ ledger }: State, id: number): { position: number } {
  const position = ledger.size;
  ledger.set(position, id);
  return { position };
}

function migrate({ migrated }: State): void {
  for (let row = 0; row < migratedRows; row++) migrated.set(row, (migrated.get(row) ?? 0) + 1);
}

/** The run's typed machine: registers, a ledger of commands and a migration to each version. */
export function defineTypedMachine(version: number) {
  const versions = Array.from({ length: version - 1 }, (_, index) => index + 2);
  const initial: State = { registers: new Map(), ledger: new Map(), migrated: new Map() };
  return defineStateMachine({
    name: "chaos",
    version,
    minCallerVersion: 1,
    migrations: Object.fromEntries(versions.map((to) => [to, { from: initial, run: migrate }])),
    state: initial,
    commands: {
      append,
      write(state, { id, key, value, expected }: Write) {
        const swapped = expected === null || state.registers.get(key) === expected;
        if (swapped) state.registers.set(key, value);
        return { ...append(state, id), swapped };
      },
    },
    queries: {
      read: ({ registers }, key: string) => registers.get(key) ?? null,
      page({ ledger }, from: number) {
        const length = Math.min(1_000, ledger.size - from);
        const ids = Array.from({ length }, (_, index) => ledger.get(from + index) ?? null);
        return { ids, size: ledger.size };
      },
      migrated: ({ migrated }) => ({
        version,
        rows: [...migrated].map(([key, value]) => ({ key, value })),
      }),
    },
  });
}
