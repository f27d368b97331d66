import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { expect, it } from "vitest";
import { listBackups } from "../src/index.ts";

it("refuses a backup of the design without a head, and names the build that reads it", async () => {
  const destination = new MemoryDestination();
  const name = "histories/0000000000000001.0001767225600000.0000001436659354.test";
  await destination.put(name, new Uint8Array(0));
  await expect(listBackups({ destination })).rejects.toThrow(
    /too old for this release.*commit b5d97591.*another destination\.$/,
  );
});
