import { afterEach, describe, expect, it, vi } from "vitest";
import { simulate } from "../../src/index.js";
import { Account, bankWorkload } from "./bank.js";

const options = { seed: 1, nodes: 3, operations: 20, faults: [], changes: [], stateMachine: () => new Account(), workload: bankWorkload };
const calling = (call: typeof bankWorkload.call): typeof options => ({ ...options, workload: { ...bankWorkload, call } });

afterEach(() => void vi.useRealTimers());

describe("a workload", { timeout: 60_000 }, () => {
  it("may give its calls more time than clients wait", async () => {
    const patient = calling((cluster, input, consistency) => {
      const propose = (command: Uint8Array): Promise<Uint8Array> => cluster.propose(command, { timeoutMs: 9_000 });
      return bankWorkload.call({ propose, query: (request, limits) => cluster.query(request, limits) }, input, consistency);
    });
    const plan = { remoteClients: 0, meanMsBetweenFaults: 20 };
    expect((await simulate({ ...patient, operations: 60, faults: ["isolate"], plan })).failure).toBeNull();
  });

  it("is told that it waits for what is not simulated", async () => {
    const { failure } = await simulate(calling(() => new Promise(() => undefined)));
    expect(failure?.oracle).toBe("real time");
  });

  it("must not answer undefined, which a model takes for any answer", async () => {
    const { failure } = await simulate(calling((...all) => bankWorkload.call(...all).then(() => undefined as never)));
    expect(failure?.message).toContain("give null for nothing");
  });

  it("is refused with a misspelt name, which would switch an oracle off", async () => {
    const { model: modle, ...rest } = bankWorkload;
    const workload = { ...rest, modle };
    await expect(simulate({ ...options, workload })).rejects.toThrow("there is no modle in the workload");
  });

  it("runs under a test's fake timers", async () => {
    vi.useFakeTimers();
    expect((await simulate(options)).failure).toBeNull();
  });
});
