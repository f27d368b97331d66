import { expect, it } from "vitest";
import { decodeEntry, formatVersion } from "../../src/storage/entry-record.ts";

it("decodes the log's Buffer to the plain array that a replicated entry has", () => {
  const record = Buffer.from([formatVersion, 0, 7, 0, 0, 0, 0, 0, 0, 0, 1, 2]);
  expect(decodeEntry(1, record).data).toStrictEqual(Uint8Array.of(1, 2));
});
