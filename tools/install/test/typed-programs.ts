const imports = `
import { type Client, defineStateMachine, type Immutable } from "@octopii/core";
import { z } from "zod";
declare const client: Client;
`;

/** Each declares a type `Row`, which {@link roundTrip} stores. */
const rows = {
  collections: `interface Row {
    at: Date; tags: string[]; set: Set<bigint>; map: Map<number, { list?: string[] }>;
  }`,
  bytes: "interface Row { hash: Buffer; salts: Uint8Array[] }",
  json: "type Row = null | boolean | number | string | Row[] | { [key: string]: Row };",
  zodJson: `const schema = z.object({ value: z.json() });
    type Row = z.infer<typeof schema>;`,
  prismaJson: `interface List extends Array<Row> {}
    type Row = string | number | boolean | null | List | { [Key in string]?: Row };`,
  typeFestJson: `type Fields = { [Key in string]: Row } & { [Key in string]?: Row | undefined };
    type Row = string | number | boolean | null | Fields | Row[] | readonly Row[];`,
  tree: "interface Row { children: Row[]; next?: Row; byName: Map<string, Row> }",
  tuples: "interface Row { a: [x: number, y?: number]; b: [string, ...{ c: number[] }[]]; d: [] }",
  recursiveTuple: 'type Row = number | ["add", Row, Row] | ["not", Row];',
  recursiveRest: "type Row = string | [string, ...Row[]];",
  unknowns: "interface Row { a: unknown; b: any; c: object; d: Record<string, unknown> }",
  readonlyFields: "interface Row { readonly a: readonly string[]; b: ReadonlyMap<string, Date> }",
  brands: `type Id = string & { brand: "Id" };
    interface Row { id: Id; byId: Map<Id, number>; list: string[] & { brand: "List" } }`,
};

/** Every kind of result must fit the row's own type, and be a valid input. */
const roundTrip = `
const getRow = (rows: Immutable<Map<string, Row>>, id: string) => rows.get(id)!;
const machine = defineStateMachine({
  name: "rows",
  state: new Map<string, Row>(),
  commands: { put: (rows, row: Row) => rows.set("a", row).get("a")!, take: getRow },
  queries: {
    get: (rows, id: string) => rows.get(id)!,
    entries: (rows) => [...rows],
    all: (rows) => rows,
  },
});
const api = machine.client(client);
const entries: [string, Row][] = await api.entries();
const all: Map<string, Row> = await machine.testClient().all();
await api.put(await api.put(await api.get("a")));
await api.put(await api.take("a"));
for await (const row of machine.live(client, "get", "a")) await api.put(row);
// @ts-expect-error The result is not any.
const wrong: symbol = await api.get("a");
`;

const queriedState = `
export type Json = null | string | Json[] | { [key: string]: Json };
declare const state: { pair: [string, { n: number }]; map: Map<string, Json[]>; hash: Buffer };
export const machine = defineStateMachine({ name: "a", state, commands: {}, queries: {
  getHash: ({ hash }): Buffer => hash,
  get: ({ map }) => map.get("a"),
  write({ pair, map }) {
    // @ts-expect-error
    pair[0] = "";
    // @ts-expect-error
    pair[1].n = 2;
    // @ts-expect-error
    map.clear();
    // @ts-expect-error
    map.get("a")!.pop();
  },
} });
export const result = await machine.testClient().get();
`;

const generic = `
export function createCell<Value>(value: Value) {
  const api = defineStateMachine({
    name: "cell",
    state: { value },
    commands: { set: (state, next: Value) => (state.value = next) },
    queries: { list: (state) => [state.value as Value], get: (state) => state.value },
  }).testClient();
  const list: Promise<Value[]> = api.list();
  const stored: Promise<Value> = api.set(value);
  return { get: () => api.get() };
}
const tags: string[] = await createCell(["a"]).get();
`;

const migrations = `
const v1 = { users: [""] };
const v2 = { accounts: [""] };
defineStateMachine({ name: "a", version: 5, state: v2, commands: {}, queries: {}, migrations: {
  2: { from: v1, run: (old) => ({ accounts: old.users }) },
  3: { from: v2, run(old) { old.accounts.pop(); } },
  // @ts-expect-error The property is misspelled.
  4: { from: v2, run: (old) => ({ users: old.acounts }) },
  // @ts-expect-error The result's property is misspelled.
  5: { from: v1, run: (old) => ({ acounts: old.users }) },
} });
`;

/** Programs that use `defineStateMachine` and must compile, by name. */
export const typedPrograms: Record<string, string> = Object.fromEntries([
  ...Object.entries(rows).map(([name, row]) => [name, imports + row + roundTrip]),
  ...Object.entries({ queriedState, generic, migrations }).map(([name, text]) => [
    name,
    imports + text,
  ]),
]);
