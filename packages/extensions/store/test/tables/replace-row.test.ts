import { describe, expect, it } from "vitest";
import { readExpiry } from "../../src/data/encoding/expiry.ts";
import type { MigrationHooks, TableBinding } from "../../src/data/tables/row-range.ts";
import { Overlay } from "../../src/execution/executor/overlay.ts";
import { Transaction } from "../../src/execution/executor/transaction.ts";
import { table } from "../../src/index.ts";
import { editRows } from "../../src/node/admin/edit-rows.ts";
import { importRow } from "../../src/node/admin/import-rows.ts";
import { createManualLog } from "../support/manual-log.ts";

/** Opens a table at the time `now`. Its row "a" was given `ttlMs` at the time 0. */
function open(ttlMs: number, now: number, binding: TableBinding = table()) {
  const overlay = new Overlay(createManualLog().machine);
  new Transaction(overlay, 0, 1, 2 ** 20).table("t").insert("a", null, { ttlMs });
  const tx = new Transaction(overlay, now, 2, 2 ** 20);
  return { tx, rows: tx.table("t", binding) };
}

describe("insert", () => {
  it("rejects the key of a live row, and changes nothing", () => {
    const { rows } = open(500, 499);
    const rejection = { name: "StoreRejection", code: "KEY_EXISTS", data: { table: "t" } };
    expect(() => rows.insert("a", 1)).toThrow(expect.objectContaining(rejection));
    expect([rows.get("a"), rows.getExpiry("a")]).toEqual([null, 500]);
  });

  it("takes the key of an expired row", () => {
    const { rows } = open(500, 500);
    rows.insert("a", 1);
    expect([rows.get("a"), rows.getExpiry("a")]).toEqual([1, Infinity]);
  });
});

describe("set without ttlMs", () => {
  it.each([
    [500, Infinity],
    [500, 100],
    [500, 500],
    [500, 900],
    [Infinity, 900],
  ])("refuses to replace a row's TTL of %d by the table's of %d", (own, ttlMs) => {
    const { rows } = open(own, 0, table({ ttlMs }));
    expect(() => rows.set("a", 1)).toThrow("Pass ttlMs");
    expect(() => rows.set("a", 1, { ttlMs: undefined })).toThrow("Pass ttlMs");
    expect([rows.get("a"), rows.getExpiry("a")]).toEqual([null, own]);
    rows.set("a", 1, { ttlMs });
    expect(rows.getExpiry("a")).toBe(ttlMs);
  });

  it.each([500, Infinity])("replaces a row that has expired or stays permanent (%d)", (own) => {
    const { rows } = open(own, 500);
    rows.set("a", 1);
    expect(rows.getExpiry("a")).toBe(Infinity);
  });

  it("keeps the expiry in a migration", () => {
    const migration: MigrationHooks = {
      read: () => undefined,
      write: (_rowKey, _value, write) => write(),
      getExpiry: (_table, stored) => readExpiry(stored).at,
    };
    const { rows } = open(500, 0, { ...table({ ttlMs: 900 }), migration });
    rows.set("a", 1);
    expect(rows.getExpiry("a")).toBe(500);
  });

  it("drops the expiry in an operator's edit or import", () => {
    const tables = { t: table() };
    const row = { table: "t", key: "a", value: 1 };
    const [edited, imported] = [open(500, 0), open(500, 0)];
    editRows(edited.tx, () => tables, [row]);
    const batch = { rows: [row], ifExists: "replace", validation: "none" } as const;
    importRow(imported.tx, { tables, version: 1 }, batch, row);
    for (const { rows } of [edited, imported]) expect(rows.getExpiry("a")).toBe(Infinity);
  });
});
