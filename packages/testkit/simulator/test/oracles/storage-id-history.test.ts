import { emptyConfiguration } from "@octopii/raft";
import { expect, it } from "vitest";
import { StorageIdHistory } from "../../src/oracles/storage-id-history.ts";

function activateAll(...steps: readonly [index: number, storageId: number][]): StorageIdHistory {
  const history = new StorageIdHistory();
  for (const [index, id] of steps)
    history.activate(1, index, { ...emptyConfiguration, voters: [1], storageIds: { 1: id } });
  return history;
}

it("accepts a move in two changes, and a snapshot from between them", () => {
  expect(activateAll([1, 70], [5, 0], [8, 71], [6, 0]).latest).toEqual({ 1: 71 });
});

it("rejects a move in one change", () => {
  expect(() => activateAll([1, 70], [5, 71])).toThrow("from 70 to 71 in one step");
});

it("rejects different storage IDs at one index", () => {
  expect(() => activateAll([1, 70], [1, 0])).toThrow("but other nodes had");
});
