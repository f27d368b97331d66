import { selectShard } from "@octopii/test-helpers/select-shard";
import { expect, it } from "vitest";
import { listFiles, readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { tiers } from "../parts.ts";

const parts = tiers.long?.("counts") ?? [];

const longFiles = listFiles(repositoryRoot, ".", (path) => path.endsWith(".long.test.ts"));
const vitestParts = parts
  .filter(({ command }) => command[0] === "vitest")
  .map(({ name, command }) => ({
    name,
    isLong: command.includes("--project=long"),
    hasEveryProject: !command.some((arg) => arg.startsWith("--project")),
    filters: command.slice(2).filter((arg) => !arg.startsWith("--")),
  }));

it.for(longFiles)("runs %s in exactly one part", (path) => {
  const names = vitestParts
    .filter(({ isLong, hasEveryProject }) => isLong || hasEveryProject)
    .filter(({ filters }) => filters.some((filter) => path.includes(filter)))
    .map(({ name }) => name);
  expect(names, "Edit longFiles in tools/suite/parts.ts").toHaveLength(1);
});

it("has no filter that matches no long file", () => {
  const filters = vitestParts.flatMap((part) => (part.isLong ? part.filters : []));
  expect(filters.filter((filter) => !longFiles.some((path) => path.includes(filter)))).toEqual([]);
});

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
