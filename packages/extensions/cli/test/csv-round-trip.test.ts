import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Row } from "@octopii/store/admin";
import { parse } from "csv-parse/sync";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { readCsvHeader } from "../src/data/csv-header.ts";
import { CsvLayout } from "../src/data/csv-layout.ts";
import { readLines } from "../src/data/read-import.ts";
import type { RecordMapping } from "../src/data/records.ts";
import { requireTypes } from "../src/data/require-types.ts";
import { temporaryDirectory } from "./support/directories.ts";

const path = join(temporaryDirectory(), "rows.csv");
const settings = { seed: 1, numRuns: 100 };

const pieces = [...`=+-@'",; \t\r\n＝é\ufeffaA`, "1", "007", "true", "key", "Total", "[]"];
const text = fc.array(fc.constantFrom(...pieces), { maxLength: 3 }).map((all) => all.join(""));
const date = fc.date({ min: new Date(0), max: new Date(1e14), noInvalidDate: true });
const plainValues = {
  string: text,
  number: fc.double({ noNaN: true, noDefaultInfinity: true }).filter((one) => one !== 0),
  bigint: fc.bigInt(),
  boolean: fc.boolean(),
  date,
  Instant: date.map((one) => one.toTemporalInstant()),
  Duration: fc.integer().map((milliseconds) => Temporal.Duration.from({ milliseconds })),
};
const oddValue = fc.constantFrom(Number.NaN, -Infinity, -0, undefined, "\ud800", new Date(-8e15));
const anyValue = fc.oneof(...Object.values(plainValues), oddValue, fc.constant(null));
const values = { ...plainValues, json: fc.array(anyValue, { maxLength: 2 }) };
const column = fc.tuple(text, fc.constantFrom(...(Object.keys(values) as (keyof typeof values)[])));
const columns = fc.uniqueArray(column, { selector: ([name]) => name, maxLength: 3 });
const toRows = (row: fc.Arbitrary<Row>) => fc.array(row, { minLength: 1, maxLength: 3 });

/** Exports the rows, and returns the name of the key's column. */
function write(rows: readonly Row[]): string {
  const layout = new CsvLayout(false);
  for (const row of rows) layout.add(row);
  const csv = layout.formatHead() + rows.map((row) => layout.formatRow(row)).join("");
  writeFileSync(path, csv);
  const cells = parse(csv).flat();
  const formulas = cells.filter((cell) => /^[-=+@\t\r＝]/.test(cell) && Number.isNaN(Number(cell)));
  expect(formulas).toEqual([]);
  return cells[0] as string;
}

async function read(key: string, options: Partial<RecordMapping>): Promise<unknown[]> {
  const mapping = { table: "t", key: [key], ...options };
  const input = { path, format: "csv", start: 0, name: "rows.csv", mapping } as const;
  const header = await readCsvHeader(input, mapping);
  await requireTypes(input, mapping, header, { hasSchema: true, samples: [] });
  const rows: unknown[] = [];
  for await (const { row } of readLines(input, 0)) {
    if (row instanceof Error) throw row;
    rows.push({ key: row.key, value: row.value });
  }
  return rows;
}

it("imports the same rows from a CSV export, or refuses it", async () => {
  const name = fc.oneof(text, fc.constantFrom("a", "value", "expiresAt"));
  const fields = fc.dictionary(name, fc.oneof(text, anyValue), {
    maxKeys: 2,
    noNullPrototype: true,
  });
  const row = fc.record(
    {
      key: fc.oneof(text, text, fc.nat(), fc.tuple(text, fc.nat())),
      value: fc.oneof({ arbitrary: fields, weight: 5 }, anyValue),
      expiresAt: fc.constant(4e12),
    },
    { requiredKeys: ["key", "value"], noNullPrototype: true },
  );
  // Rows with the same fields are refused less often.
  const alike = fc.uniqueArray(name, { maxLength: 2 }).chain((names) => {
    const field = fc.oneof({ arbitrary: text, weight: 5 }, anyValue);
    const model = Object.fromEntries(names.map((one) => [one, field]));
    const value = fc.record(model, { noNullPrototype: true });
    return toRows(fc.record({ key: text, value }, { noNullPrototype: true }));
  });
  const table = fc.oneof(toRows(row), alike);
  let accepted = 0;
  const property = fc.property(table, fc.boolean(), async (rows, omitsKey) => {
    const key = write(rows);
    const imported = await read(key, { omit: omitsKey ? [key] : [] }).catch((error: unknown) => {
      expect(error).toMatchObject({ code: "OCTOPII_CLI_INVALID_INPUT" });
    });
    if (imported === undefined) return;
    expect(imported).toStrictEqual(rows);
    accepted++;
  });
  await fc.assert(property, { ...settings, numRuns: 3 * settings.numRuns });
  expect(accepted).toBeGreaterThan(10);
});

it("imports the same rows from a CSV export if the options state the types", async () => {
  const table = columns.chain((types) => {
    const fields = types.map(([name, type]) => [name, fc.option<unknown>(values[type])]);
    const value = fc.record(Object.fromEntries(fields), { noNullPrototype: true });
    const row = fc.record({ key: text, value }, { noNullPrototype: true });
    return fc.tuple(fc.constant(types), toRows(row));
  });
  const property = fc.property(table, async ([types, rows]) => {
    const key = write(rows);
    const options = { types: [...types, [key, "string"] as const], omit: [key], tags: true };
    expect(await read(key, options)).toStrictEqual(rows);
  });
  await fc.assert(property, settings);
});

it.each([
  ["converts fields", { coerce: true, samples: [] }, "--types id=number,admin=boolean if"],
  ["may ignore a stored field", { samples: [{ admin: true }] }, "--types admin=boolean if"],
])("asks for types that a schema cannot decide if it %s", async (_, table, advice) => {
  writeFileSync(path, "id,admin,credits\n1,false,10\n");
  const mapping = { table: "t", key: ["id"] };
  const input = { path, format: "csv", start: 0, name: "rows.csv", mapping } as const;
  const header = await readCsvHeader(input, mapping);
  const checked = requireTypes(input, mapping, header, { hasSchema: true, ...table });
  await expect(checked).rejects.toThrow(advice);
});
