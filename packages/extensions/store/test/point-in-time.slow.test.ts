import { replayBackup } from "@octopii/backup";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { createStoreMachine, openBackup } from "../src/admin.ts";
import { defineStore, memoryEngine, table } from "../src/index.ts";

const ledger = defineStore({
  name: "ledger",
  tables: { rows: table<number, number>() },
  commands: {
    /** Each revision overwrites one of five rows with its own number. */
    write: ({ db, revision }) => {
      db.rows.set(revision % 5, revision);
      return revision;
    },
  },
});

it.each([1, 2, 3])(
  "restores any revision after leader kills, partitions and destination faults (seed %i)",
  async (seed) => {
    const destination = new MemoryDestination();
    const options = { tickMs: 50, trailingEntries: 0, snapshotThreshold: 20 };
    const backup = { destination, maxLagMs: 400 };
    const cluster = await startCluster(ledger, { seed, options: { ...options, backup } });
    const { world, run, sleep, elect } = cluster;
    const host = world.process("operator");
    const pick = (count: number): number => host.random.uint32() % count;
    await world.runUntil(() => destination.find("histories/").length > 0);
    const changes: number[] = [];
    destination.before = async () => {
      await sleep(pick(8) === 0 ? 2_000 : pick(50));
      if (pick(5) === 0) throw new Error("500 Internal Error");
    };
    for (let round = 0; round < 12; round++) {
      const { commands } = await cluster.agreeOnLeader();
      // Commands of one turn share a log entry, so most revisions are inside one.
      for (const _ of [1, 2, 3]) await run(Promise.all([1, 2, 3].map(() => commands.write())));
      await world.runFor(pick(600));
      if (round % 3 === 0) await cluster.crashLeader();
      if (round % 3 !== 1) continue;
      const fault = cluster.isolateLeader();
      await world.runFor(2_000);
      fault.heal();
    }
    const watch = (await elect()).watch("rows", { afterRevision: 0 });
    while (changes.length < 12 * 9) changes.push((await run(watch.next())).value.modRevision);
    destination.before = () => undefined;
    await world.runFor(35_000);
    for (let attempt = 0; attempt < 6; attempt++) {
      const revision = changes[pick(changes.length)] as number;
      const createStateMachine = () => createStoreMachine("ledger", memoryEngine(), host);
      const info = await run(
        replayBackup({ destination }, "/past", { createStateMachine, revision }, host),
      );
      const past = await run(openBackup("/past", host));
      const { rows } = await run(past.page({ table: "rows" }));
      const expected = changes
        .filter((one) => one <= revision)
        .map((one) => [one % 5, one] as const);
      expect(info.revision).toBe(revision);
      expect(new Map(rows.map(({ key, value }) => [key, value]))).toEqual(new Map(expected));
    }
  },
);

it("restores the same exact time from each member's own backup, even a late one", async () => {
  const disks = [1, 2, 3].map(() => new MemoryDestination());
  const cluster = await startCluster(ledger, {
    options: (id) => ({
      tickMs: 50,
      backup: { destination: disks[id - 1] as MemoryDestination, perNode: true, maxLagMs: 400 },
    }),
  });
  const { world, run } = cluster;
  const host = world.process("operator");
  await world.runUntil(() => disks.every((disk) => disk.find("histories/").length > 0));
  await world.runFor(1_000);
  const moments: { time: number; revision: number }[] = [];
  for (let round = 0; round < 3; round++) {
    const { id } = cluster.leader().cluster;
    cluster.crash(id);
    const revision = await run((await cluster.elect()).commands.write());
    await world.runFor(50);
    moments.push({ time: Math.floor(host.clock.wallTime()), revision });
    await world.runFor(50);
    await run(cluster.leader().commands.write());
    await world.runFor(3_000);
    await cluster.start(id);
    await world.runFor(2_000);
  }
  for (const destination of disks)
    for (const { time, revision } of moments) {
      const createStateMachine = () => createStoreMachine("ledger", memoryEngine(), host);
      await run(replayBackup({ destination }, "/past", { createStateMachine, time }, host));
      const { rows } = await run((await run(openBackup("/past", host))).page({ table: "rows" }));
      expect(Math.max(...rows.map(({ value }) => value as number))).toBe(revision);
    }
});

it("replays the same bytes each time, so that separately restored members bootstrap", async () => {
  const destination = new MemoryDestination();
  const { world, run, leader } = await startCluster(ledger, {
    options: { backup: { destination } },
  });
  for (const _ of [1, 2]) {
    await run(leader().commands.write());
    await world.runFor(5_000);
  }
  const files: unknown[] = [];
  for (const name of ["first", "second"]) {
    const host = world.process(name);
    const createStateMachine = () => createStoreMachine("ledger", memoryEngine(), host);
    await run(replayBackup({ destination }, "/past", { createStateMachine }, host));
    files.push(host.disk.durableImage().get("/past"));
    await world.runFor(1_000);
  }
  expect(files[0]).toBeInstanceOf(Uint8Array);
  expect(files[0]).toEqual(files[1]);
});

it("refuses a revision that a restore has skipped, and finds it in the old history", async () => {
  const destination = new MemoryDestination();
  const cluster = await startCluster(ledger, { size: 1, options: { backup: { destination } } });
  const { world, run, leader } = cluster;
  const replay = (options: { revision: number; history?: number }) => {
    const host = cluster.getProcess(1);
    const createStateMachine = () => createStoreMachine("ledger", memoryEngine(), host);
    return run(replayBackup({ destination }, "/past", { createStateMachine, ...options }, host));
  };
  for (const _ of [1, 2, 3]) await run(leader().commands.write());
  await world.runFor(5_000);
  const { history } = await replay({ revision: 1 });
  await cluster.restore("/past", "/restored");
  await run(leader().cluster.claimBackup());
  await run(leader().commands.write());
  await world.runFor(5_000);
  await expect(replay({ revision: 3 })).rejects.toThrow(`is read with --history ${history}`);
  expect(await replay({ revision: 3, history })).toMatchObject({ revision: 3 });
});

it("does not restore the old history for a write that precedes the new one's snapshot", async () => {
  const destination = new MemoryDestination();
  const cluster = await startCluster(ledger, { size: 1, options: { backup: { destination } } });
  const { world, run, leader } = cluster;
  const replay = (options: { revision?: number; time?: number; history?: number }) => {
    const host = cluster.getProcess(1);
    const createStateMachine = () => createStoreMachine("ledger", memoryEngine(), host);
    return run(replayBackup({ destination }, "/past", { createStateMachine, ...options }, host));
  };
  await run(leader().commands.write());
  await world.runFor(5_000);
  const { history } = await replay({});
  await cluster.restore("/past", "/restored");
  const revision = await run(leader().commands.write());
  await world.runFor(200);
  const time = Math.floor(cluster.getProcess(1).clock.wallTime());
  await world.runFor(200);
  await run(leader().commands.write());
  for (const moment of [{ revision }, { time }])
    await expect(replay(moment)).rejects.toThrow(/ends before .* still uploading/);

  await run(leader().cluster.claimBackup());
  for (const moment of [{ revision }, { time }]) {
    await expect(replay(moment)).rejects.toThrow(`later, with revision ${revision + 1} at`);
    await expect(replay({ ...moment, history })).rejects.toThrow("The history after it");
  }
  expect(await replay({ revision: revision + 1 })).toMatchObject({ problems: [] });
});
