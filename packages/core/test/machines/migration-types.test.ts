// `pnpm -C tools check:types` compiles this file, and fails if a marked line has no error.
// oxlint-disable typescript/ban-ts-comment -- Those lines must not compile.
import { expect, it } from "vitest";
import { cloneState, defineStateMachine, type Migration } from "../../src/index.ts";

const base = { name: "bank", commands: {}, queries: {} };
const v1 = { users: new Map<string, { credits: number; note?: string }>(), limits: { daily: 1 } };

interface Account {
  cents: number;
  role: "admin" | "guest";
  range: [number, number];
  parts?: Account[];
}
const v2 = { accounts: new Map<string, Account>(), limits: { daily: 1, weekly: 7 }, isOpen: true };

const toAccounts = {
  from: v1,
  run: ({ users, limits }) => ({
    limits: { ...limits, weekly: 7 },
    isOpen: true,
    accounts: new Map(
      [...users].map(([id, user]) => [id, { cents: user.credits, role: "guest", range: [0, 1] }]),
    ),
  }),
} satisfies Migration<typeof v1>;
const toTotal = { from: v2, run: (old) => ({ total: old.accounts.size }) } satisfies Migration<
  typeof v2
>;

it("accepts literals, tuples, and a result without the fields of later releases", async () => {
  const bank = defineStateMachine({
    ...base,
    version: 10,
    state: { total: 0 },
    migrations: {
      7: { from: v1, run: (old) => old.limits.daily++ },
      8: { from: { ...v1, limits: {} }, run: (old) => ({ ...old }) },
      9: toAccounts,
      10: toTotal,
    },
    queries: { getTotal: ({ total }) => total },
  });
  const state = { ...v1, users: new Map([["ada", { credits: 1 }]]) };
  expect(await bank.testClient({ version: 6, state }).getTotal()).toBe(1);
});

void function misspelledReads() {
  defineStateMachine({
    ...base,
    state: {},
    migrations: {
      // @ts-expect-error A field of the state.
      2: { from: v1, run: (old) => old.usres.size },
      // @ts-expect-error A field of a row, before a fallback.
      3: { from: v1, run: (old) => old.users.get("ada")?.credit ?? 0 },
      // @ts-expect-error In a copy.
      4: { from: v1, run: (old) => cloneState(old.limits).dayly ?? 0 },
      // @ts-expect-error In the rest of a row.
      5: { from: v1, run: (old) => old.users.forEach(({ ...copy }) => void copy.notes) },
      // @ts-expect-error A field that only the next version has.
      6: { from: v1, run: (old) => old.isOpen },
      7: { from: v2, run: (old) => old.isOpen },
    },
  });
};

void function wrongResults() {
  const definition = { ...base, version: 2, state: v2 };
  const from = v1;
  defineStateMachine({
    ...definition,
    state: { ...v1, ...v2 },
    migrations: { 2: { from, run: (old) => ({ ...old, isOpen: false }) } },
  });
  defineStateMachine({
    ...definition,
    // @ts-expect-error A field of the state.
    migrations: { 2: { from, run: (old) => ({ ...old, acounts: new Map() }) } },
  });
  defineStateMachine({
    ...definition,
    // @ts-expect-error A nested field.
    migrations: { 2: { from, run: (old) => ({ ...old, limits: { daily: 1, weakly: 1 } }) } },
  });
  defineStateMachine({
    ...definition,
    // @ts-expect-error The rows have the old shape.
    migrations: { 2: { from, run: (old) => ({ ...v2, accounts: old.users }) } },
  });
  defineStateMachine({
    ...definition,
    // @ts-expect-error It drops `users`, and assigns no `accounts`.
    migrations: { 2: { from, run: (old) => ({ limits: old.limits }) } },
  });
  defineStateMachine({
    ...definition,
    // @ts-expect-error A bare function.
    migrations: { 2: () => undefined },
  });
  // @ts-expect-error The next declaration is that of migration 20, not the definition's.
  defineStateMachine({ ...base, state: { total: 0 }, migrations: { 19: toTotal, 20: toTotal } });
};

void function forgottenTargets() {
  const from = { users: [""], limits: { daily: 1 } };
  const state = { accounts: [""], limits: { daily: 1 } };
  const definition = { ...base, version: 2, state };
  defineStateMachine({
    ...definition,
    // @ts-expect-error It lacks its `return`.
    migrations: { 2: { from, run: ({ users, ...rest }) => void { ...rest, accounts: users } } },
  });
  defineStateMachine({
    ...definition,
    // @ts-expect-error It modifies the state, and only drops `users`.
    migrations: { 2: { from, run: (old) => Reflect.deleteProperty(old, "users") } },
  });
  defineStateMachine({
    ...definition,
    // @ts-expect-error The data stays under its old name.
    migrations: { 2: { from, run: (old) => ({ ...old }) } },
  });
  defineStateMachine({
    ...definition,
    state: { users: [""], limits: {}, daily: 0 },
    // @ts-expect-error The field moves to another level.
    migrations: { 2: { from, run: (old) => ({ ...old, limits: {} }) } },
  });
};

it("accepts a rename in place, and a drop beside a later field", async () => {
  const from = { users: [""], oldUsers: [""] };
  const renamed = { accounts: [""], oldUsers: [""] };
  const bank = defineStateMachine({
    ...base,
    version: 3,
    state: { accounts: [""], later: 7 },
    migrations: {
      2: {
        from,
        run(state: Partial<typeof from> & { accounts?: string[] }) {
          state.accounts = state.users ?? [];
          delete state.users;
        },
      },
      3: {
        from: renamed,
        run: (state: typeof renamed & { later?: number }) =>
          Reflect.deleteProperty(state, "oldUsers"),
      },
    },
    queries: { getAll: (state) => state },
  });
  const client = bank.testClient({ version: 1, state: { users: ["ada"], oldUsers: [] } });
  expect(await client.getAll()).toEqual({ accounts: ["ada"], later: 7 });
});

type Json = string | Json[] | { [key: string]: Json };

void function optionalProperties() {
  const from = { rows: [{ credits: 1, note: "" }] };
  type Row = { cents: number; memo?: string; json?: Json; any?: object; parts?: Row[] };
  const state = { rows: new Map<number, Row | { isClosed: true }>() };
  const convert = <Result>(toRow: (row: (typeof from.rows)[0]) => Result) => ({
    from,
    run: (old: typeof from) => ({ rows: new Map(old.rows.map(toRow).entries()) }),
  });
  const definition = { ...base, version: 2, state };
  const misspelled = convert((row) => ({ cents: row.credits, meno: row.note }));
  // @ts-expect-error The row's optional property.
  defineStateMachine({ ...definition, migrations: { 2: misspelled } });
  const correct = convert((row) =>
    row.credits < 0
      ? { isClosed: true }
      : { ...row, cents: 1, json: { a: [{ b: "" }] }, any: { c: [{ d: 1 }] }, parts: [] as Row[] },
  );
  defineStateMachine({ ...definition, migrations: { 2: correct } });
};
