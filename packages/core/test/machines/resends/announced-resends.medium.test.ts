import {
  asClient,
  type ClusterSettings,
  defaultTiming,
  getAddress,
  getSystem,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { PauseHistory } from "../../../src/cluster/leadership/pause-history.ts";
import { createClient } from "../../../src/index.ts";
import { defineLedger } from "./ledger.ts";

const patient = { timeoutMs: 40_000 };

/** Starts five voters and a client. The key "bad" calls `onRun` with the ID of its leader. */
async function start(onRun: (id: number) => void, options: ClusterSettings["options"] = {}) {
  const runs: number[] = [];
  const createMachine = (id: number) =>
    defineLedger((key) => {
      if (key !== "bad") return;
      runs.push(id);
      onRun(id);
    }).create();
  const cluster = await startCluster(defineLedger().create, {
    size: 5,
    options,
    dependencies: (id) => ({ stateMachine: createMachine(id) }),
  });
  const system = getSystem(cluster.world.process("client", { identity: asClient() }));
  const client = createClient({ addresses: [1, 2, 3, 4, 5].map(getAddress) }, system);
  const ledger = defineLedger().client(client);
  await cluster.run(ledger.write("first"));
  return { ...cluster, ledger, runs };
}

describe.each([false, true])("with leaseReads %s", (leaseReads) => {
  it.each(["crash", "silence"])("fails a command after the %s of two leaders", async (fault) => {
    const cluster = await start(
      (id): void => {
        if (fault === "crash") cluster.crash(id);
        else cluster.world.network.isolate(`n${id}`);
      },
      { leaseReads },
    );
    const { run, ledger, runs } = cluster;
    await expect(run(ledger.write("bad", patient))).rejects.toMatchObject({
      code: "OCTOPII_HANDLER_FAILED",
      outcome: "failed",
      message: expect.stringMatching(/not applied.*may have crashed.*that node's log/),
    });
    await run(ledger.write("next"));
    expect([runs.length, await run(ledger.count(["bad", "next"]))]).toEqual([2, [0, 1]]);
  });

  it("keeps the second leader of a command that blocks for 5 s", async () => {
    const cluster = await start(
      (id): void => {
        cluster.getProcess(id).pause();
        cluster.world.scheduler().setTimer(5_000, () => cluster.getProcess(id).resume());
      },
      { leaseReads, ...defaultTiming },
    );
    const { run, ledger, runs, leader } = cluster;
    await run(ledger.write("bad"));
    expect([runs.slice(1), await run(ledger.count(["bad"]))]).toEqual([[leader().id], [1]]);
  });
});

it("keeps the second leader if a slow command's caller is on the first", async () => {
  const cluster = await start((id): void => {
    const host = cluster.getProcess(id);
    host.pause();
    cluster.world.scheduler().setTimer(5_000, () => host.resume());
  }, defaultTiming);
  const { run, ledger, runs, leader } = cluster;
  await run(defineLedger().client(leader()).write("bad", patient));
  expect([runs.slice(1), await run(ledger.count(["bad"]))]).toEqual([[leader().id], [1]]);
});

it("keeps the second leader if the caller repeats a failed slow command itself", async () => {
  const cluster = await start((id): void => {
    cluster.getProcess(id).pause();
    cluster.world.scheduler().setTimer(5_000, () => cluster.getProcess(id).resume());
  }, defaultTiming);
  const { run, runs, leader } = cluster;
  const { write } = defineLedger().client(leader());
  const again = await run(write("bad", { ...patient, retry: false }).catch((error) => error));
  expect(again).toMatchObject({ outcome: "failed" });
  await run(write("bad", { ...patient, again }));
  expect(runs.slice(1)).toEqual([leader().id]);
});

describe("PauseHistory", () => {
  const begun = { term: 2, sequence: 1, commandIds: ["7:1", "7:2"] };
  const ended = { term: 2, sequence: 2, commandIds: [] };
  const next = { term: 3, sequence: 1, commandIds: ["7:2", "7:3"] };

  it.each([
    ["a pause that never ended", [begun, next], ["7:2"]],
    ["a pause that ended", [begun, ended, next], []],
    ["a start that arrives after its end", [ended, begun], []],
    ["the end of another term's pause", [begun, { ...ended, term: 1 }], ["7:2"]],
  ])("lists the suspects after %s", (_, records, suspects) => {
    const history = new PauseHistory();
    for (const record of records) history.add(record);
    expect(history.listEarlier(next).flatMap(({ commandIds }) => commandIds)).toEqual(suspects);
  });

  it("keeps only the newest terms", () => {
    const history = new PauseHistory();
    for (let term = 1; term <= 100; term++) history.add({ ...begun, term });
    expect(history.listEarlier({ ...next, term: 101 })[0]?.term).toBe(37);
  });
});
