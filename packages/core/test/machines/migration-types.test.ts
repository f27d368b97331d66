// `pnpm check:types` compiles this file, and fails if a marked line has no error.
import { expect, it } from "vitest";
import { cloneState, defineStateMachine, migration } from "../../src/index.ts";

const base = { name: "bank", commands: {}, queries: {} };
const v1 = { users: new Map<string, { credits: number; note?: string }>(), limits: { daily: 1 } };

interface Account {
  cents: number;
  role: "admin" | "guest";
  range: [number, number];
  parts?: Account[];
}
const v2 = { accounts: new Map<string, Account>(), limits: { daily: 1, weekly: 7 }, isOpen: true };

const toAccounts = migration({
  from: v1,
  run: ({ users, limits }) => ({
    limits: { ...limits, weekly: 7 },
    isOpen: true,
    accounts: new Map(
      [...users].map(([id, user]) => [id, { cents: user.credits, role: "guest", range: [0, 1] }]),
    ),
  }),
});
const toTotal = migration({ from: v2, run: (old) => ({ total: old.accounts.size }) });

it("accepts literals, tuples, and a result without the fields of later releases", async () => {
  const bank = defineStateMachine({
    ...base,
    version: 10,
    state: { total: 0 },
    migrations: {
      7: migration({ from: v1, run: (old) => old.limits.daily++ }),
      8: migration({ from: { ...v1, limits: {} }, run: (old) => ({ ...old }) }),
      9: toAccounts,
      10: toTotal,
    },
    queries: { getTotal: ({ total }) => total },
  });
  const state = { ...v1, users: new Map([["ada", { credits: 1 }]]) };
  expect(await bank.testClient({ version: 6, state }).getTotal()).toBe(1);
});

void function misspelledReads() {
  // @ts-expect-error A field of the state.
  migration({ from: v1, run: (old) => ({ accounts: old.usres }) });
  // @ts-expect-error A field of a row, before a fallback.
  migration({ from: v1, run: (old) => old.users.get("ada")?.credit ?? 0 });
  // @ts-expect-error In a copy.
  migration({ from: v1, run: (old) => cloneState(old.limits).dayly ?? 0 });
  // @ts-expect-error In the rest of a row.
  migration({ from: v1, run: (old) => [...old.users.values()].map(({ ...copy }) => copy.notes) });
  // @ts-expect-error A field that only the next version has.
  migration({ from: v1, run: (old) => old.isOpen });
};

void function wrongResults() {
  const definition = { ...base, version: 2, state: v2 };
  const misspelled = migration({ from: v1, run: (old) => ({ ...old, acounts: new Map() }) });
  // @ts-expect-error A field of the state.
  defineStateMachine({ ...definition, migrations: { 2: misspelled } });
  const nested = migration({
    from: v1,
    run: (old) => ({ ...old, limits: { daily: 1, weakly: 1 } }),
  });
  // @ts-expect-error A nested field.
  defineStateMachine({ ...definition, migrations: { 2: nested } });
  const unconverted = migration({ from: v1, run: (old) => ({ ...v2, accounts: old.users }) });
  // @ts-expect-error The rows have the old shape.
  defineStateMachine({ ...definition, migrations: { 2: unconverted } });
  const forgotten = migration({ from: v1, run: (old) => ({ limits: old.limits }) });
  // @ts-expect-error It drops `users`, and assigns no `accounts`.
  defineStateMachine({ ...definition, migrations: { 2: forgotten } });
  // @ts-expect-error The next declaration is that of migration 20, not the definition's.
  defineStateMachine({ ...base, state: { total: 0 }, migrations: { 19: toTotal, 20: toTotal } });
  // @ts-expect-error A bare function.
  defineStateMachine({ ...definition, migrations: { 2: () => undefined } });
};
