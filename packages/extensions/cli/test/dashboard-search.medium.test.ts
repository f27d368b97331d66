import { join } from "node:path";
import { defineStore, type Key, StoreError, table } from "@octopii/store";
import { type AdminClient, connectAdmin } from "@octopii/store/admin";
import { afterAll, beforeAll, expect, it } from "vitest";
import { readRows } from "../src/dashboard/read-rows.ts";
import { type RunningApplication, startApplication } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const directory = temporaryDirectory();
const searched = defineStore({
  name: "app",
  tables: {
    orders: table<{ status: string; paidAt?: Date }>().index("byStatus", ["status", "paidAt"]),
    visits: table<{ at: number; date: Date; text: string }>()
      .index("date", ["date", "at"])
      .index("text", ["text"]),
    keys: table<number, Key>(),
    pages: table<{ code: string | number }, number>().index("byCode", ["code"]),
  },
});
let app: RunningApplication;
let client: AdminClient;

const noon = "2030-01-10T12:00:00Z";
const orders = {
  unpaid: { status: "paid" },
  number: { status: "paid", paidAt: 42 },
  text: { status: "paid", paidAt: noon },
  flag: { status: "paid", paidAt: true },
  before: { status: "paid", paidAt: new Date("2030-01-09T23:59:59.999Z") },
  date: { status: "paid", paidAt: new Date(noon) },
  after: { status: "paid", paidAt: new Date("2030-01-11") },
  instant: { status: "paid", paidAt: Temporal.Instant.from(noon) },
  plain: { status: "paid", paidAt: Temporal.PlainDate.from("2030-01-10") },
  seven: { status: 7, paidAt: "007" },
  digits: { status: "7", paidAt: 7 },
  etag: { status: '"v1"', paidAt: Infinity },
  bare: { status: "v1", paidAt: -Infinity },
  last: { status: "pending" },
};
const keys = [10, 100, "10", "100", '["acme', "acme", [10, "a"], ["10", "a"], ["acme", 10]];
keys.push(["acme", 100], ["acme", "order-1"], ["acme", "order-10"], ["acme", "order-10😀"]);
keys.push('"#1" fan', "#1");

beforeAll(async () => {
  app = await startApplication(join(directory, "node"), [searched]);
  client = connectAdmin({ addresses: [`${app.admin[1]}`], certificates: `${app.admin[3]}` });
  await client.edit([
    ...Object.entries(orders).map(([key, value]) => ({ table: "orders", key, value })),
    ...keys.map((key) => ({ table: "keys", key, value: 1 })),
    { table: "users", key: "ada", value: { email: "42", joined: new Date(noon) } },
  ]);
});
afterAll(async () => {
  await client.close();
  await app.node.close();
});

const search = (query: object, admin = client) =>
  readRows(
    admin,
    { operator: "equal", reverse: false, ...query } as never,
    new AbortController().signal,
  );
const findKeys = async (query: object) =>
  (await search(query)).rows.map(({ key }) => key).join(" ");

it.for([
  ["equal", ["paid", "2030-01-10"], "text date instant plain"],
  ["equal", ["paid", noon], "text date instant"],
  ["equal", ["paid", "2030-01-10 12:00"], "date instant"],
  ["equal", ["paid", `{"$date":"${noon}"}`], "date"],
  ["equal", ["paid", "2030-02-30"], ""],
  ["equal", ["paid", "null"], "unpaid"],
  ["equal", ["paid", "undefined"], "unpaid"],
  ["equal", ["paid", "TRUE"], "flag"],
  ["equal", ['"v1"'], "etag bare"],
  ["equal", ['"v1"', "Infinity"], "etag"],
  ["gte", ['"v1"', "-Infinity"], "etag bare"],
  ["gte", ['"v1"'], "bare"],
  ["equal", ["7", "007"], "seven digits"],
  ["equal", ['"7"'], "digits"],
  ["gte", ["paid", "2030-01-10"], "text date after instant plain"],
  ["lte", ["paid", "2030-01-10"], "text before date instant plain"],
  ["gte", ["paid", "5"], "number"],
  ["lte", ["paid", "true"], "text flag"],
] as const)("searches an index of mixed types: %s %j", async ([operator, terms, found]) => {
  const query = { table: "orders", index: "byStatus", operator, terms };
  expect(await findKeys(query)).toBe(found);
  expect(await findKeys({ ...query, reverse: true })).toBe(found.split(" ").reverse().join(" "));
});

it.for([
  ["equal", "10", '10 "10" [10,"a"] ["10","a"]'],
  ["prefix", "10", '10 "10" "100" [10,"a"] ["10","a"]'],
  ["prefix", '"10', '"10" "100" ["10","a"]'],
  ["prefix", '"#', '"\\"#1\\" fan" #1'],
  ["prefix", '"#1"', '"\\"#1\\" fan" #1'],
  ["prefix", '["acme","order-10', '["acme","order-10"] ["acme","order-10😀"]'],
  ["prefix", '["acme", "order-10\\u0', '["acme","order-10"] ["acme","order-10😀"]'],
  ["prefix", '["acme","order-10"', '["acme","order-10"]'],
  ["prefix", '["acme",10', '["acme",10]'],
  ["prefix", "[10, ", '[10,"a"]'],
  ["equal", '["acme', '"[\\"acme"'],
  ["lte", "10", '10 "\\"#1\\" fan" #1 "10" [10,"a"] ["10","a"]'],
  ["gte", '["acme","order-10"]', '["acme","order-10"] ["acme","order-10😀"]'],
] as const)("searches keys of mixed types: %s %s", async ([operator, term, found]) => {
  expect(await findKeys({ table: "keys", operator, terms: [term] })).toBe(found);
});

it("finds a number in any spelling", async () => {
  await client.edit([{ table: "counts", key: 500, value: 1 }]);
  for (const term of ["500.0", "500 ", "5e2"])
    expect(await findKeys({ table: "counts", terms: [term] })).toBe("500");
});

it("finds the rows of a whole day by its date", async () => {
  const times = ["09T23:59:59.999", "10T00:00:00.000", "10T23:59:59.999", "11T00:00:00.000"];
  const rows = times.map((time, at) => {
    const text = `2030-01-${time}Z`;
    return { table: "visits", key: `${text} ${at}`, value: { at, date: new Date(text), text } };
  });
  await client.edit(rows);
  const find = async (index: string | undefined, operator: string, ...more: string[]) => {
    const page = await search({ table: "visits", index, operator, terms: ["2030-01-10", ...more] });
    return [page.rows.map(({ value }) => Object(value).at).join(), page.note];
  };
  for (const index of ["date", "text", undefined]) {
    const found = await Promise.all(["equal", "lte", "gte"].map((one) => find(index, one)));
    expect(found.map(([keys]) => keys)).toEqual(["1,2", "0,1,2", "1,2,3"]);
  }
  expect(await find("date", "gte", "0")).toEqual(["1", expect.stringContaining("Only exactly")]);
});

it("says what it searched for", async () => {
  const { note } = await search({ table: "orders", index: "byStatus", terms: ["7", "2030-01-10"] });
  expect(note).toBe(
    'Searched for the number 7 or the text "7"; then for a text that starts with "2030-01-10" or the date 2030-01-10 (that whole day in UTC).',
  );
  for (const term of ["10", '["acme",10'])
    expect((await search({ table: "keys", operator: "prefix", terms: [term] })).note).toContain(
      "A number matches only as a whole",
    );
});

it.for([
  [50, 0, [50]],
  [50, 50, [50, 50]],
  [30, 80, [50, 50, 10]],
] as const)("pages through %i numbers and %i texts", async ([numbers, texts, sizes]) => {
  const code = numbers * 1_000 + texts;
  const all = Array.from({ length: numbers + texts }, (_, at) => code * 1_000 + at);
  const toValue = (at: number) => ({ code: at < numbers ? code : `${code}` });
  await client.edit(all.map((key, at) => ({ table: "pages", key, value: toValue(at) })));
  for (const reverse of [false, true]) {
    const pages = [];
    let cursor: string | undefined;
    do {
      const query = { table: "pages", index: "byCode", terms: [`${code}`], reverse, cursor };
      const page = await search(query);
      pages.push(page.rows.map(({ key }) => Number(key)));
      cursor = page.cursor;
    } while (cursor !== undefined);
    expect(pages.map(({ length }) => length)).toEqual(sizes);
    expect(pages.flat()).toEqual(reverse ? all.toReversed() : all);
  }
});

it("refuses too many combinations, and a cursor of another search", async () => {
  const query = { table: "orders", index: "byStatus", terms: Array(7).fill("1") };
  await expect(search(query)).rejects.toThrow("128 combinations");
  await expect(search({ ...query, terms: ["a"], cursor: "1." })).rejects.toThrow("first page");
});

it("searches a node of 0.1.0, which lacks allowMixedTypes", async () => {
  const page: AdminClient["page"] = (selection, options) =>
    selection.allowMixedTypes
      ? Promise.reject(new StoreError("OCTOPII_HANDLER_FAILED", "Unknown option."))
      : client.page(selection, options);
  const query = { table: "users", index: "byJoined", terms: ["2030-01-10"] };
  expect(await search(query, { ...client, page })).toMatchObject({
    rows: [{ key: "ada" }],
    note: expect.stringContaining("0.1.0"),
  });
});

it("says in the CLI how to search for a string of digits", async () => {
  const scan = (prefix: string) =>
    octopii("data", "scan", "users", "--index=byEmail", `--prefix=${prefix}`, ...app.admin);
  expect((await scan("42")).stderr).toContain(`'"42"'`);
  expect((await scan('"42"')).stdout).toContain("ada");
});
