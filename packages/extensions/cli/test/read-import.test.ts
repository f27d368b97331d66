import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { readLines } from "../src/data/read-import.ts";
import { parseFieldTypes, type RecordMapping } from "../src/data/records.ts";
import { SpillingMap } from "../src/data/spilling-map.ts";
import { inspectFile } from "../src/data/split-file.ts";
import { temporaryDirectory } from "./support/directories.ts";

const path = join(temporaryDirectory(), "input");

/** Returns the value of each row, or its number and problem. */
async function read(text: string | Buffer, types = "", more?: Partial<RecordMapping>) {
  writeFileSync(path, text);
  const mapping = { table: "t", key: ["id"], types: types ? parseFieldTypes(types) : [], ...more };
  const input = { ...(await inspectFile(path, path)), name: "input", mapping };
  const rows: unknown[] = [];
  for await (const { number, row } of readLines(input, 0))
    rows.push(row instanceof Error ? `${number}: ${row.message}` : row.value);
  return rows;
}

it.each([
  ["lines", "", "\n", "\n{"],
  ["an array", "[", ",", ", 1]"],
])("reads %s across many chunks, up to the damage at the end", async (_, start, gap, end) => {
  const text = (id: number) => "é".repeat(id % 1_000 === 0 ? 100_000 : id % 50);
  const rows = Array.from({ length: 3_000 }, (_, id) => ({ id, text: text(id) }));
  const found = await read(start + rows.map((row) => JSON.stringify(row)).join(gap) + end);
  expect(found).toEqual([...rows, expect.stringMatching(/^3001: /)]);
});

const problem = (start: string) => expect.stringMatching(new RegExp(`^${start}`));

describe("the records of an import", () => {
  const text = 'é"},\n[\\';
  const [csv, json] = ['"é""},\n[\\"', JSON.stringify(text)];
  const [first, second] = [`{"id":1,"a":${json},"b":null}`, '{"id":2,"a":"","b":"007"}'];

  it.for([
    ["psql --csv", `id,a,b\n1,${csv},\n2,"",007\n`],
    ["sqlite3 -csv, after a byte order mark", `\ufeffid,a,b\r\n1,${csv},\r\n2,"",007`],
    ["a spreadsheet that ends lines with CR", `id,a,b\r1,${csv},\r2,"",007\r`],
    ["psql with row_to_json", `${first}\n${second}\n`],
    ["psql with json_agg", `[${first}, \n ${second}]\n`],
    ["sqlite3 -json", `[${first},\n${second}]\n`],
    ["mongoexport --pretty", `{\n\t${first.slice(1)}\n{\n\t${second.slice(1)}\n`],
  ])("are read from %s", async ([, input]) => {
    expect(await read(`${input}`, "id=number")).toEqual([
      { id: 1, a: text, b: null },
      { id: 2, a: "", b: "007" },
    ]);
  });

  const plain = "id,name\nu1,Zoë\nu2,\n";

  it.for([
    ["semicolons", plain.replaceAll(",", ";")],
    ["tabs", plain.replaceAll(",", "\t")],
    ["a space after each comma", plain.replaceAll(",", ", ")],
    ["spaces and quotes", '"id", "name"\n"u1", "Zoë"\n"u2", \n'],
    ["a title", `Customers,\n,\n${plain}`],
    ["a line that names the separator", `sep=;\n${plain.replaceAll(",", ";")}`],
    ["empty rows", `${plain.replace("u2", "  \n,\nu2")},\n`],
    ["a column without a name", plain.replaceAll("\n", ",\n")],
    ["a repeated header", plain.replace("u2", "id,name\nu2")],
    ["headings", plain.replace("id,name", "ID ,Name ")],
  ])("are read from CSV with %s", async ([, input]) => {
    expect(await read(`${input}`)).toEqual([
      { id: "u1", name: "Zoë" },
      { id: "u2", name: null },
    ]);
  });

  it.for([
    ["id,a\n1,01/02/2030", "a=date", "2: .*Write it like 2030-01-31"],
    ["id;a\n1;12,5", "a=number", "2: .*Write it like -1234.5"],
    ["id;a\n1;1.234", "a=number", "2: .*Write 1234 or 1.2340"],
    ["id,a,b\nTotal,,3", "", "2: The line looks like a total"],
    ["id,\n1,x", "", "2: Column 2 .* no name"],
    ["a,b\nid,c\n1,2", "", "1: The header must name"],
    [Buffer.from(`\ufeff${plain}`, "utf16le"), "", "1: .*UTF-16"],
  ] as const)(
    "are refused with the cause if they are ambiguous (%#)",
    async ([input, types, cause]) => {
      expect(await read(input, types)).toEqual([problem(cause)]);
    },
  );

  it("tell null from empty text after quoted fields", async () => {
    expect(await read('id,a,b,c\r\n"""1"",",,"",\r\n"\r\n","",,""\r\n')).toEqual([
      { id: '"1",', a: null, b: "", c: null },
      { id: "\r\n", a: "", b: null, c: "" },
    ]);
  });

  it("may span the chunks in which the file is read", async () => {
    const records = ["1", "2", "3"].map((id) => ({ id, a: 'é\\"}'.repeat(9_001) }));
    const lines = records.map(({ id, a }) => `${id},"${a.replaceAll('"', '""')}"`);
    expect(await read(JSON.stringify(records))).toEqual(records);
    expect(await read(["id,a", ...lines].join("\n"))).toEqual(records);
  });

  it("may be in MongoDB's Extended JSON", async () => {
    const line =
      '{"_id":{"$oid":"65a1"},"at":[{"$date":"1985-05-01T00:00:00Z"},{"$date":{"$numberLong":"-1000"}}],"n":{"$numberLong":"9007199254740993"},"d":{"$numberDecimal":"1.10"},"x":{"$numberDouble":"NaN"},"b":{"$binary":{"base64":"AQ==","subType":"00"}}}';
    const at = [new Date("1985-05-01"), new Date(-1_000)];
    expect(await read(line, "", { key: ["_id"], tags: true })).toEqual([
      { _id: "65a1", at, n: 9007199254740993n, d: "1.10", x: Number.NaN, b: Uint8Array.of(1) },
    ]);
  });

  it("keep objects that look like tags, by default", async () => {
    const record = {
      id: 1,
      a: [{ $date: "2020-01-01" }, { $numberDecimal: "1.50" }, { $set: {} }],
    };
    expect(await read(JSON.stringify(record))).toEqual([record]);
    expect(await read('id,a\n1,"{""$set"":[1]}"', "a=json")).toEqual([
      { id: "1", a: { $set: [1] } },
    ]);
  });

  it("have their fields converted and omitted on request", async () => {
    const input = 'id,a,b,c,d,e\n1,t,2030-01-31 13:00:00+01,2030-01-31 12:00:00,"[1]",\n';
    const noon = new Date("2030-01-31T12:00:00Z");
    const omissions = { omit: ["id"], omitNulls: true };
    expect(await read(input, "a=boolean,b=date,c=date,d=json,e=number", omissions)).toEqual([
      { a: true, b: noon, c: noon, d: [1] },
    ]);
  });

  it("never lose digits", async () => {
    const long = "9007199254740993";
    const lines = `{"id":${long},"a":${long}}\n{"id":1,"b":{"a":${long}}}\n{"id":1,"b":${long}.5}`;
    expect(await read(lines, "id=string,a=bigint")).toEqual([
      { id: long, a: BigInt(long) },
      problem("2: .*would be stored as"),
      problem("3: .*would be stored as"),
    ]);
    expect(await read(`id\n${long}\n007\n`, "id=number")).toEqual([
      problem("2: .*would be stored as"),
      problem("3: .*does not have the type number"),
    ]);
  });

  it("never lose a field whose name repeats", async () => {
    const lines = [
      '{"id":1,"a":2,"id":3}',
      '{"id":1,"a":{"b":1,"b":2}}',
      '{"a":{"id":"id"},"id":1}',
      '{"id" :1,"id"\t:2}',
      '{"id":1,"a":"\\":"}',
    ];
    expect(await read(lines.join("\n"))).toEqual([
      problem('1: Two fields have the name "id"'),
      problem('2: Two fields have the name "b"'),
      { a: { id: "id" }, id: 1 },
      problem('4: Two fields have the name "id"'),
      { id: 1, a: '":' },
    ]);
  });

  it("are each reported by their number if they are bad", async () => {
    const input = Buffer.from('id,a\n1,"x\r\ny"\n\n2\n,x\n3,\xff\n4,x\n5,"x', "latin1");
    expect(await read(input)).toEqual([
      { id: "1", a: "x\r\ny" },
      problem("5: Expected 2 fields"),
      problem('6: The key field "id" is null'),
      problem("7: .*not valid UTF-8"),
      { id: "4", a: "x" },
      problem("9: The CSV is malformed"),
    ]);
    expect(await read("1,x\n")).toEqual([problem("1: The header must name the columns")]);
    expect(await read("id,id\n")).toEqual([problem("1: Two columns")]);
    expect(await read('[{"id":x},{"id":1}')).toEqual([
      problem("1: .*not valid JSON"),
      { id: 1 },
      problem("3: The JSON is truncated"),
    ]);
    expect(await read("[1]")).toEqual([problem("1: Expected an object")]);
  });
});

it("finds the entries that a map has spilled to its file", () => {
  const map = new SpillingMap(4);
  const toKey = (value: number) => `${value}`.padStart(value % 3 === 0 ? 100 : 0);
  const values = Array.from({ length: 300 }, (_, at) => (at % 2 ? at : -at - 1));
  for (const value of values) {
    expect(map.get(toKey(value))).toBeUndefined();
    map.add(toKey(value), value);
  }
  expect(values.map((value) => map.get(toKey(value)))).toEqual(values);
  map.close();
});
