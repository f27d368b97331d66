import { expect, it } from "vitest";
import { createSimulation } from "../../src/index.ts";

it("reports all invalid and unknown simulation options together", () => {
  const options = {
    seed: 1,
    disks: {},
    network: { loss: 5 },
    disk: { capacityBytes: -1 },
    transport: { idleTimeoutMs: -1 },
  };
  expect(() => createSimulation(options as never)).toThrow(
    /disks is not an option.*loss is not an option.*capacityBytes.*idleTimeoutMs/,
  );
});

it("rejects an unknown power failure mode", () => {
  const process = createSimulation({ seed: 1 }).process("a");
  expect(() => process.crash({ unsynced: "loose" as never })).toThrow(/unsynced must be one of/);
  expect(process.state).toBe("running");
});
