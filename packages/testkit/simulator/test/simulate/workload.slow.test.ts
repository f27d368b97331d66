import { Rejection } from "@octopii/core";
import { afterEach, describe, expect, it, vi } from "vitest";
import { simulate, type Workload } from "../../src/index.ts";
import { Account, bankWorkload } from "./bank.ts";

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

describe("a workload", () => {
  it("allows call timeouts longer than the client's own", async () => {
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

  it("passes if the only accepted write has an unknown outcome", async () => {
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
      // The winner's second claim is rejected, so the operation's outcome is unknown.
      call: (cluster, claims) =>
        claims
          ? cluster.propose(Uint8Array.of(1)).then(() => cluster.propose(Uint8Array.of(2)))
          : cluster.query(new Uint8Array()),
    };
    expect((await simulate({ ...options, stateMachine, workload })).failure).toBeNull();
  });

  it("reports a call that awaits something outside the simulation", async () => {
    const { failure } = await simulate(calling(() => new Promise(() => undefined)));
    expect(failure?.oracle).toBe("real time");
  });

  it("reports a call that returns undefined", async () => {
    const { failure } = await simulate(
      calling((...all) => bankWorkload.call(...all).then(() => undefined as never)),
    );
    expect(failure?.message).toContain("return null instead");
  });

  it("rejects a misspelt key, which would disable a check", async () => {
    const { model: modle, ...rest } = bankWorkload;
    const workload = { ...rest, modle };
    await expect(simulate({ ...options, workload })).rejects.toThrow(
      "workload.modle is not an option",
    );
  });

  it("runs under a test's fake timers", async () => {
    vi.useFakeTimers();
    expect((await simulate(options)).failure).toBeNull();
  });
});
