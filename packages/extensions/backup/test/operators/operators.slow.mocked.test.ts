import { selectShard } from "@octopii/test-helpers/select-shard";
import { it, vi } from "vitest";
import { Scenario } from "./scenario.ts";

// The cipher needs real time. A key still decides who owns the backup.
vi.mock("../../src/io/encryption.ts", () => ({
  withEncryption: async (destination: unknown) => destination,
}));

const count = process.env.OCTOPII_TEST_LONG === undefined ? 6 : 500;
const seeds =
  process.env.BACKUP_SEEDS?.split(",").map(Number) ??
  selectShard(Array.from({ length: count }, (_, at) => at + 1));

it.for(seeds)(
  "restores what the owner had, whatever an operator does (BACKUP_SEEDS=%i)",
  async (seed, { onTestFailed }) => {
    const scenario = new Scenario(seed);
    onTestFailed(() => console.error(scenario.steps.join("\n")));
    await scenario.run();
  },
);
