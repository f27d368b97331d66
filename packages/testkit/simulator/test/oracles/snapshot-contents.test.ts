import { expect, it } from "vitest";
import { SnapshotContents } from "../../src/oracles/snapshot-contents.ts";

const file = (last: number): Uint8Array => new Uint8Array(100).fill(last, 99);

it("detects different snapshots of the same entry", () => {
  const contents = new SnapshotContents();
  contents.written(1, 10, file(1));
  contents.written(2, 10, file(1));
  contents.written(2, 20, file(2));
  expect(() => contents.written(3, 10, file(2))).toThrow(
    "the snapshots of entry 10 on nodes 1 and 3 differ",
  );
});

it("keeps only recent snapshots", () => {
  const contents = new SnapshotContents();
  for (let index = 1; index <= 101; index++) contents.written(1, index, file(1));
  contents.written(2, 1, file(2));
  expect(() => contents.written(2, 101, file(2))).toThrow(/entry 101/);
});
