import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it, vi } from "vitest";
import { defineBank } from "./bank.ts";

vi.mock("../../../../internal/machine-common/src/io/is-debugging.ts", () => ({
  isDebugging: () => true,
}));

it("lets a migration stop at a breakpoint for longer than its limit", async () => {
  const defaultWatchdog: object = { runContained: undefined };
  const settings = { size: 1, options: { requestTimeoutMs: 20 }, dependencies: defaultWatchdog };
  const { run, node, restart } = await startCluster(defineBank(1).create, settings);
  const patient = { timeoutMs: 5_000 };
  await run(defineBank(1).client(node(1)).open([1], patient));
  const bank = defineBank(2, () =>
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200),
  );
  const upgraded = bank.client(await restart(1, bank.create));
  expect(await run(upgraded.getVersion(undefined, patient))).toBe(2);
});
