import { Rejection } from "@octopii/core";
import { afterEach, describe, expect, it, vi } from "vitest";
import { simulate, type Workload } from "../../src/index.js";
import { Account, bankWorkload } from "./bank.js";

const options = {
  seed: 1,
  nodes: 3,
  operations: 20,
  faults: [],
  changes: [],
  stateMachine: () => new Account(),
  workload: bankWorkload,
};
const calling = (call: typeof bankWorkload.call): typeof options => ({
  ...options,
  workload: { ...bankWorkload, call },
});

afterEach(() => void vi.useRealTimers());

describe("a workload", { timeout: 60_000 }, () => {
  it("may give its calls more time than clients wait", async () => {
    const patient = calling((cluster, input, consistency) => {
      const propose = (command: Uint8Array): Promise<Uint8Array> =>
        cluster.propose(command, { timeoutMs: 9_000 });
      return bankWorkload.call(
        { propose, query: (request, limits) => cluster.query(request, limits) },
        input,
        consistency,
      );
    });
    const plan = { remoteClients: 0, meanMsBetweenFaults: 20 };
    expect(
      (await simulate({ ...patient, operations: 60, faults: ["isolate"], plan })).failure,
    ).toBeNull();
  });

  it("has shown something if its only write that was not refused ended in doubt", async () => {
    const stateMachine = () => {
      let isTaken = false;
      const apply = (): Uint8Array => {
        if (isTaken) throw new Rejection("Taken.");
        isTaken = true;
        return new Uint8Array();
      };
      return { apply, query: () => new Uint8Array() };
    };
    const workload: Workload<boolean, unknown> = {
      next: ({ number }) => number % 2 === 0,
      // The winner's second claim is refused, and nobody knows what came of the two.
      call: (cluster, claims) =>
        claims
          ? cluster.propose(Uint8Array.of(1)).then(() => cluster.propose(Uint8Array.of(2)))
          : cluster.query(new Uint8Array()),
    };
    expect((await simulate({ ...options, stateMachine, workload })).failure).toBeNull();
  });

  it("is told that it waits for what is not simulated", async () => {
    const { failure } = await simulate(calling(() => new Promise(() => undefined)));
    expect(failure?.oracle).toBe("real time");
  });

  it("must not answer undefined, which a model takes for any answer", async () => {
    const { failure } = await simulate(
      calling((...all) => bankWorkload.call(...all).then(() => undefined as never)),
    );
    expect(failure?.message).toContain("give null for nothing");
  });

  it("is refused with a misspelt name, which would switch an oracle off", async () => {
    const { model: modle, ...rest } = bankWorkload;
    const workload = { ...rest, modle };
    await expect(simulate({ ...options, workload })).rejects.toThrow(
      "there is no modle in the workload",
    );
  });

  it("runs under a test's fake timers", async () => {
    vi.useFakeTimers();
    expect((await simulate(options)).failure).toBeNull();
  });
});
