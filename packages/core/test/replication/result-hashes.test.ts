import { ChunkReader } from "@octopii/common";
import { expect, it } from "vitest";
import { ResultHashes } from "../../src/replication/divergence/result-hashes.ts";

function add(hashes: ResultHashes, commands: number): ResultHashes {
  for (let i = 0; i < commands; i++)
    hashes.add(2 * hashes.count + 2, { result: Uint8Array.of(hashes.count) });
  return hashes;
}

it.each([0, 1, 32, 33, 1_000])(
  "continues identically from a snapshot of %i commands",
  async (n) => {
    const original = add(new ResultHashes(), n);
    const restored = add(new ResultHashes(), 77);
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield original.encode();
    }
    await restored.restore(new ChunkReader(chunks()));
    expect(restored.index).toBe(2 * n);
    expect(add(restored, 5).encode()).toEqual(add(original, 5).encode());
  },
);

it("stays small, and shares checkpoints with a replica that is far behind", () => {
  const ahead = add(new ResultHashes(), 200_000);
  expect(ahead.encode().length).toBeLessThan(3_000);
  const behind = add(new ResultHashes(), 50_000).list();
  const old = ahead.list().filter(([count]) => count <= 50_000);
  expect(old).not.toEqual([]);
  expect(behind).toEqual(expect.arrayContaining(old));
});

it("distinguishes results that differ in one byte, in length, or from a rejection", () => {
  const outcomes = [
    ...Array.from({ length: 10 }, (_, length) => ({ result: new Uint8Array(length) })),
    ...Array.from({ length: 9 }, (_, at) => ({ result: new Uint8Array(9).fill(1, at, at + 1) })),
    ...["", "\0", "a", "b"].map((rejection) => ({ rejection })),
  ];
  const found = outcomes.map((outcome) => {
    const hashes = new ResultHashes();
    hashes.add(1, outcome);
    return add(hashes, 100).list().at(-1)?.[2];
  });
  expect(new Set(found).size).toBe(outcomes.length);
});
