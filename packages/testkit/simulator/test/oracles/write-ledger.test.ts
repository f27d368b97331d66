import { describe, expect, it } from "vitest";
import { WriteLedger } from "../../src/oracles/write-ledger.ts";
import { entry } from "./group.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const getWriteId = (command: Uint8Array): string | null =>
  /v\d+$/.exec(decoder.decode(command))?.[0] ?? null;

/** Members 1 and 2 have started, and member 1 has applied two writes. */
function written(...acknowledged: readonly string[]): WriteLedger {
  const writes = new WriteLedger(getWriteId);
  for (const member of [1, 2]) writes.started(member);
  for (const mark of acknowledged) writes.acknowledged(mark);
  writes.applied(1, encoder.encode("key 0v1"), 1);
  writes.applied(1, encoder.encode("key 1--v2"), 2);
  return writes;
}

describe("acknowledged writes", () => {
  it("requires every member to have applied them since its last restart", () => {
    const writes = written("v1");
    writes.check([1]);
    expect(() => writes.check([1, 2])).toThrow(/node 2 lacks 1/);
    writes.started(1);
    expect(() => writes.check([1])).toThrow(/node 1 lacks 1/);
  });

  it("counts writes covered by a restored snapshot as applied", () => {
    const writes = written("v1");
    writes.restored(2, 1);
    writes.check([2]);
    writes.acknowledged("v2");
    expect(() => writes.check([2])).toThrow(/including v2/);
    writes.applied(2, encoder.encode("key 1--v2"), 2);
    writes.check([1, 2]);
  });

  it("reports writes that no node applied, and members that never started", () => {
    const writes = written("v3");
    writes.restored(2, 9);
    expect(() => writes.check([2])).toThrow(/including v3/);
    expect(() => written("v1").check([3])).toThrow(/node 3 lacks 1/);
  });
});

describe("duplicate and failed writes", () => {
  it("detects a write that is applied twice", () => {
    const writes = written();
    writes.applied(2, encoder.encode("key 0v1"), 1);
    expect(() => writes.applied(2, encoder.encode("key 0v1"), 3)).toThrow(
      /at 1 and again at 3 by node 2/,
    );
  });

  it("detects an applied write that was reported as failed, in either order", () => {
    expect(() => written().failed("v1")).toThrow(/applied at 1/);
    const writes = written();
    writes.failed("v3");
    writes.failed(null);
    expect(() => writes.applied(1, encoder.encode("key 0v3"), 3)).toThrow(
      /v3 was reported as failed/,
    );
  });

  it("recognises a resent write in the log", () => {
    const writes = written();
    expect([3, 5, 3, 5].map((index) => writes.isRepetition(entry(index, 1, "key 0v7")))).toEqual([
      false,
      true,
      false,
      true,
    ]);
    expect(writes.isRepetition(entry(6, 1, "no write"))).toBe(false);
  });
});
