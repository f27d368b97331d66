import { createSimulation, type TraceRecord } from "@octopii/testing";
import { expect, it } from "vitest";
import { createPlan, runCluster } from "../../../../../tools/sim/run-cluster.ts";
import { diskFaults } from "../../src/nemesis/disk-faults.ts";
import type { FaultContext, Injection } from "../../src/nemesis/fault.ts";
import type { ClusterPlan } from "../../src/plan/plan.ts";

async function runTraced(seed: number, given: Partial<ClusterPlan>): Promise<TraceRecord[]> {
  const trace: TraceRecord[] = [];
  const plan = {
    nodes: 3,
    learners: 0,
    clients: 2,
    operations: 40,
    valueBytes: 0,
    changes: [],
    meanMsBetweenFaults: 100,
    ...given,
  };
  expect(
    (await runCluster({ seed, plan, onTrace: (record) => trace.push(record) })).failure,
  ).toBeNull();
  return trace;
}

it("partitions clients from members", async () => {
  const trace = await runTraced(1, { faults: ["halves", "chain"], remoteClients: 2 });
  expect(
    trace.some(
      ({ node, kind, detail }) =>
        kind === "net:fault" && node === "world" && /^partition c\d/.test(String(detail)),
    ),
  ).toBe(true);
});

it("sometimes pauses a process for longer than every timeout", async () => {
  let longestMs = 0;
  for (let seed = 1; seed <= 10 && longestMs < 5_000; seed++) {
    const since = new Map<string, number>();
    for (const { node, kind, time } of await runTraced(seed, {
      faults: ["pause"],
      coreFirst: false,
    })) {
      if (kind === "process:pause") since.set(node, time);
      if (kind === "process:resume")
        longestMs = Math.max(longestMs, time - (since.get(node) ?? time));
    }
  }
  expect(longestMs).toBeGreaterThan(5_000);
});

it("keeps a disk full when an overlapping disk fault ends", async () => {
  const world = createSimulation({ seed: 1 });
  const process = world.process("n1");
  const endings: (() => void)[] = [];
  const context = {
    plan: createPlan({ seed: 1 }),
    undo: (_ms: number, work: () => void) => endings.push(work),
  } as unknown as FaultContext;
  const injection = {
    member: { process, diskConditions: new Set() },
    random: world.random,
    onHit: () => undefined,
  } as unknown as Injection;
  const file = await world.runUntilSettled(process.fileSystem.open("/file", { mode: "create" }));
  const write = (): Promise<unknown> =>
    world.runUntilSettled(file.write([new Uint8Array(200_000)], 0));
  diskFaults.tooManyFiles(context, injection);
  diskFaults.diskFull(context, injection);
  endings[0]?.();
  await expect(write()).rejects.toMatchObject({ code: "ENOSPC" });
  endings[1]?.();
  await write();
});

it("attributes a fault that targets the leader to the leader", async () => {
  const trace = await runTraced(1, { faults: ["leaseRace"], operations: 100 });
  const injections = trace.filter(({ kind }) => kind === "fault:leaseRace");
  expect(injections.length).toBeGreaterThan(2);
  for (const { time, node } of injections)
    expect(
      trace.find((record) => record.time === time && record.kind === "net:fault")?.detail,
    ).toContain(`isolate ${node}`);
});
