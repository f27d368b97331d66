import { selectShard } from "@octopii/test-helpers/select-shard";
import { expect, it } from "vitest";
import { readText } from "../../shared/files.ts";
import { tiers } from "../parts.ts";

const parts = tiers.long?.("counts") ?? [];

it.for(["disk-errors", "sequences", "backup", "mutation"])(
  "runs each item in exactly one shard of %s",
  (prefix) => {
    const items = [..."abcdefghijklm"];
    const shards = parts.filter(({ name }) => name.startsWith(prefix));
    const selected = shards.flatMap(({ env }) => selectShard(items, env?.OCTOPII_TEST_SHARD));
    expect(selected.toSorted()).toEqual(items);
  },
);

it.for(["0/2", "3/2", "2"])("rejects the shard %s", (shard) => {
  expect(() => selectShard([1], shard)).toThrow(`OCTOPII_TEST_SHARD is "${shard}"`);
});

it("has a nightly job for each part, except those that the workflow explains", () => {
  const workflow = readText(".github/workflows/nightly.yml");
  const jobs = workflow.match(/(?<=^ +- )[a-z\d-]+$/gm);
  const omitted = ["build", "sim"];
  const names = parts.map(({ name }) => name);
  expect(jobs?.toSorted()).toEqual(names.filter((name) => !omitted.includes(name)).toSorted());
});
