import { expect, it } from "vitest";
import { encodeKey, getPrefixRange } from "../src/data/encoding/keys.ts";
import { memoryEngine } from "../src/data/engine/memory-engine.ts";
import { Overlay, toRowSource } from "../src/execution/executor/overlay.ts";

it("scans the pending writes of a table, however many were made since its last scan", () => {
  const overlay = new Overlay(toRowSource(memoryEngine()));
  const scan = () => Array.from(overlay.range(...getPrefixRange("t"), false), ([key]) => key);
  const pending: string[] = [];
  for (let id = 0; id < 9_000; id++) {
    if ([0, 10, 3_000, 3_001, 8_000].includes(id)) expect(scan()).toEqual(pending);
    const write = { key: encodeKey("t", -id), value: Uint8Array.of(1) };
    overlay.add(write);
    if (id % 7 === 0) pending.unshift(write.key);
    else overlay.remove(write);
  }
  expect(scan()).toEqual(pending);
});
