import { selectShard } from "@octopii/test-helpers/select-shard";
import { describe, it, vi } from "vitest";
import { Scenario } from "./scenario.ts";

// The cipher needs real time. A key still decides who owns the backup.
vi.mock("../../src/io/encryption.ts", () => ({
  withEncryption: async (destination: unknown) => destination,
}));

const isLong = process.env.OCTOPII_TEST_LONG !== undefined;
const listSeeds = (count: number) =>
  process.env.BACKUP_SEEDS?.split(",").map(Number) ??
  selectShard(Array.from({ length: count }, (_, at) => at + 1));

describe.each([
  { name: "a share", isPerNode: false, count: isLong ? 500 : 6 },
  { name: "perNode", isPerNode: true, count: isLong ? 150 : 2 },
])("with $name", ({ isPerNode, count }) => {
  it.for(listSeeds(count))(
    "restores what the owner had, whatever an operator does (BACKUP_SEEDS=%i)",
    async (seed, { onTestFailed }) => {
      const scenario = new Scenario(seed, isPerNode);
      onTestFailed(() => console.error(scenario.steps.join("\n")));
      await scenario.run();
    },
  );
});
