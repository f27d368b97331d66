import * as fc from "fast-check";
import { expect, it } from "vitest";
import {
  createRecord,
  dropOutcome,
  encodeKeyStamp,
  getRecordCost,
  hashKey,
  readExpiry,
} from "../../src/machines/typed/key-record.ts";
import { KeyTable } from "../../src/machines/typed/key-table.ts";

const toRecord = (key: number, expiresAt: number) =>
  createRecord(
    encodeKeyStamp(hashKey(`${key}`), "f".repeat(16), expiresAt),
    false,
    new Uint8Array(key % 9),
  );

it("hides expired keys at once, and deletes at most maxKeys in each call", () => {
  const table = new KeyTable();
  for (let key = 0; key < 1_000; key++) table.set(toRecord(key, 5_000));
  table.expire(10_000);
  expect([table.bytes, table.get(hashKey("1")), table.capture()]).toEqual([0, undefined, null]);
  let slices = 1;
  while (table.deleteExpired(100)) slices++;
  expect(slices).toBe(10);
});

it("has the same keys, size and snapshot, whenever a replica deletes the expired ones", async () => {
  const time = fc.integer({ min: 1, max: 50_000 });
  const step = fc.oneof(
    { weight: 8, arbitrary: fc.tuple(fc.constant("set"), time, fc.nat(29)) },
    fc.tuple(fc.constantFrom("expire", "expire", "delete", "purge"), time, fc.nat(5)),
  );
  const check = fc.property(fc.array(step, { maxLength: 120, size: "max" }), (steps) => {
    const [eager, lazy] = [new KeyTable(), new KeyTable()];
    const model = new Map<string, string>();
    for (const [kind, at, number] of steps) {
      const keyed = toRecord(number, at);
      for (const table of [eager, lazy]) {
        if (kind === "set") table.set(keyed);
        else if (kind === "expire") table.expire(at);
        else if (kind === "purge") table.dropResults();
        else table.deleteExpired(number);
      }
      eager.deleteExpired(Infinity);
      if (kind === "set") model.set(keyed.hash, keyed.record);
      for (const [hash, record] of model) {
        if (kind === "purge") model.set(hash, dropOutcome(record));
        if (kind === "expire" && Math.ceil(readExpiry(record) / 1e4) * 1e4 <= at)
          model.delete(hash);
      }
      expect(lazy.get(keyed.hash)).toBe(model.get(keyed.hash));
      expect(lazy.bytes).toBe(model.values().reduce((sum, one) => sum + getRecordCost(one), 0));
    }
    for (const [hash, record] of model) expect(lazy.get(hash)).toBe(record);
    expect([...(lazy.capture() ?? [])]).toEqual([...(eager.capture() ?? [])]);
  });
  await fc.assert(check);
});
