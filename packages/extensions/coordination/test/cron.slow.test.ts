import { defineStore, table } from "@octopii/store";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, expectTypeOf, it } from "vitest";
import type { CronJob } from "../src/cron/with-cron.ts";
import { type CronRun, withCron } from "../src/index.ts";
import { Schedule } from "../src/io/schedule.ts";

const epoch = Date.UTC(2030, 0, 1);
const notified = new Set<string>();
const app = defineStore({
  name: "app",
  tables: { runs: table<number, number>() },
  commands: {
    job({ db, revision, enqueue }, { scheduledAt }: CronRun) {
      db.runs.set(revision, (scheduledAt - epoch) / 1_000);
      enqueue("notify", scheduledAt);
    },
    flaky({ db, revision }, { scheduledAt }: CronRun) {
      db.runs.set(revision, (scheduledAt - epoch) / 1_000);
      if (scheduledAt === epoch + 2_000) throw new Error("bug");
    },
  },
  queries: { runs: ({ db }) => db.runs.range().map(({ value }) => value) },
  jobs: { notify: (time: number, { id }) => void notified.add(`${time} ${id}`) },
});

async function start(definition: typeof app) {
  const cluster = await startCluster(definition, { simulation: { startWallTime: epoch } });
  const getRunsAt = async (timeMs: number) => {
    await cluster.world.runUntil(timeMs);
    return cluster.run(cluster.leader().queries.runs());
  };
  return { ...cluster, getRunsAt };
}

it("commits each time once across failovers, with one job id", async () => {
  notified.clear();
  const { world, isolateLeader, getRunsAt } = await start(
    withCron(app, { job: { schedule: "*/2 * * * * *", missed: "all" } }),
  );
  for (const timeMs of [2_001, 5_900]) {
    await world.runUntil(timeMs);
    isolateLeader();
    await world.runFor(2_500);
    world.network.heal();
  }
  expect(await getRunsAt(11_000)).toEqual([2, 4, 6, 8, 10]);
  expect(notified.size).toBe(5);
});

it("enqueues a job once for each time across failovers", async () => {
  const ids = new Map<string, number>();
  const note = ({ scheduledAt }: CronRun, { id }: { id: string }) =>
    void ids.set(id, (scheduledAt - epoch) / 1_000);
  const { world, run, leader, isolateLeader } = await startCluster(
    withCron(defineStore({ name: "app", jobs: { note } }), {
      note: { schedule: "*/2 * * * * *", missed: "all" },
    }),
    { simulation: { startWallTime: epoch } },
  );
  for (const timeMs of [2_001, 5_900]) {
    await world.runUntil(timeMs);
    isolateLeader();
    await world.runFor(2_500);
    world.network.heal();
  }
  await world.runUntil(15_000);
  expect([...ids.values()].sort((a, b) => a - b)).toEqual([2, 4, 6, 8, 10, 12, 14]);
  const [status] = await run(leader().jobs.status());
  expect(Object.values(status?.counts ?? {}).reduce((sum, count) => sum + count)).toBe(7);
});

it("continues the schedule of a job that cannot be enqueued", async () => {
  const times: unknown[] = [];
  const validate = (value: unknown) =>
    (value as CronRun).scheduledAt > epoch + 2_000
      ? { value: value as CronRun }
      : { issues: [{ message: "too early" }] };
  const input = { "~standard": { version: 1 as const, vendor: "test", validate } };
  const note = { input, run: ({ scheduledAt }: CronRun) => void times.push(scheduledAt - epoch) };
  const definition = defineStore({ name: "app", jobs: { note } });
  const { world } = await startCluster(
    withCron(definition, { note: { schedule: "*/2 * * * * *" } }),
    { simulation: { startWallTime: epoch } },
  );
  await world.runUntil(7_000);
  expect(times).toEqual([4_000, 6_000]);
});

it("runs the command if a job type has the same name", async () => {
  const calls: string[] = [];
  const definition = defineStore({
    name: "app",
    commands: { both: () => void calls.push("command") },
    jobs: { both: () => void calls.push("job"), mail: (to: string) => to },
  });
  type Schedules = Parameters<typeof withCron<typeof definition>>[1];
  expectTypeOf<{ mail: CronJob }>().not.toExtend<Schedules>();
  const { world } = await startCluster(
    withCron(definition, { both: { schedule: "*/2 * * * * *" } }),
    { simulation: { startWallTime: epoch } },
  );
  await world.runUntil(5_000);
  expect(calls).toEqual(["command", "command"]);
});

it("runs a command whose schema has no scheduledAt", async () => {
  const validate = () => ({ value: { step: 7 } });
  const input = { "~standard": { version: 1 as const, vendor: "test", validate } };
  const definition = defineStore({
    name: "app",
    tables: { runs: table<number, number>() },
    commands: { job: { input, run: ({ db, revision }) => db.runs.set(revision, 7) } },
    queries: { runs: ({ db }) => db.runs.range().map(({ value }) => value) },
  });
  const jobs = { job: { schedule: "*/2 * * * * *" } };
  const { world, run, leader } = await startCluster(withCron(definition, jobs), {
    simulation: { startWallTime: epoch },
  });
  await world.runUntil(5_000);
  expect(await run(leader().queries.runs())).toEqual([7, 7]);
});

it("runs a command and a job whose schemas accept no input", async () => {
  const validate = (value: unknown) =>
    value === undefined ? { value } : { issues: [{ message: "expected void" }] };
  const input = { "~standard": { version: 1 as const, vendor: "test", validate } };
  const calls: string[] = [];
  const definition = defineStore({
    name: "app",
    commands: { command: { input, run: () => void calls.push("command") } },
    jobs: { job: { input, run: () => void calls.push("job") } },
  });
  const every = { schedule: "*/2 * * * * *" };
  const { world } = await startCluster(withCron(definition, { command: every, job: every }), {
    simulation: { startWallTime: epoch },
  });
  await world.runUntil(5_000);
  expect(calls.sort()).toEqual(["command", "command", "job", "job"]);
});

it.each<[CronJob["missed"] & string, number[]]>([
  ["latest", [120]],
  ["all", [30, 60, 90, 120]],
  ["skip", [90, 120]],
])("applies the policy %s to missed times", async (missed, expected) => {
  const cluster = await start(withCron(app, { job: { schedule: "*/30 * * * * *", missed } }));
  await cluster.powerCycle([1, 2, 3], 125_000);
  expect(await cluster.getRunsAt(130_000)).toEqual(expected);
});

it.each(["latest", "skip"] as const)(
  "resumes after a reset of the store time, and repeats no time (%s)",
  async (missed) => {
    const cluster = await start(withCron(app, { job: { schedule: "*/10 * * * * *", missed } }));
    const { world, run, leader, stepClocks, getRunsAt } = cluster;
    await stepClocks(600_000);
    const early = await getRunsAt(12_000);
    expect(early).toContain(610);
    await stepClocks(-600_000);
    await run(leader().cluster.resetTime());
    expect(await getRunsAt(31_000)).toEqual([...early, 20, 30]);
    await stepClocks(595_000 - world.now());
    const runs = await getRunsAt(world.now() + 30_000);
    expect(runs).toContain(620);
    expect(runs).toEqual([...new Set(runs)]);
  },
);

it("follows deploys that add, change and remove a job", async () => {
  const { powerCycle, getRunsAt } = await start(app);
  await powerCycle([1, 2, 3], 4_000, withCron(app, { job: { schedule: "*/4 * * * * *" } }));
  expect(await getRunsAt(8_500)).toEqual([8]);
  await powerCycle([1, 2, 3], 0, withCron(app, { job: { schedule: "8,11,17 * * * * *" } }));
  expect(await getRunsAt(13_000)).toEqual([8, 11]);
  await powerCycle([1, 2, 3], 0, withCron(app, {}));
  expect(await getRunsAt(18_000)).toEqual([8, 11]);
});

it.each([
  ["its schedule", withCron(app, {})],
  ["its command", withCron(defineStore({ name: "app", tables: app.tables }), {})],
])("skips no run of a job while a canary that lacks %s leads", async (_, canary) => {
  const original = withCron(app, { job: { schedule: "*/2 * * * * *", missed: "all" } });
  const { world, run, node, leader, restart, elect, getRunsAt } = await start(original);
  await world.runUntil(3_000);
  await restart(1, canary as typeof app);
  await elect();
  if (!node(1).isExecuting) await run(leader().cluster.transferLeadership(1));
  await world.runUntil(11_000);
  expect(node(1).isExecuting).toBe(true);
  await restart(1, original);
  expect(await getRunsAt(17_000)).toEqual([2, 4, 6, 8, 10, 12, 14, 16]);
});

it("rolls back a run that throws and continues the schedule", async () => {
  const { getRunsAt } = await start(withCron(app, { flaky: { schedule: "*/2 * * * * *" } }));
  expect(await getRunsAt(7_000)).toEqual([4, 6]);
});

it("runs a daily job once on the days when daylight saving time changes", () => {
  const list = (expression: string, from: string): string[] => {
    const schedule = new Schedule(expression, "America/New_York");
    const first = schedule.getNext(Date.parse(from)) ?? 0;
    const second = schedule.getNext(first) ?? 0;
    expect(schedule.getLatest(first, second + 7_200_000)).toBe(second);
    return [first, second].map((time) => new Date(time).toISOString().slice(5, 16));
  };
  expect(list("30 2 * * *", "2027-03-14T05:00Z")).toEqual(["03-14T07:00", "03-15T06:30"]);
  expect(list("30 1 * * *", "2027-11-07T04:00Z")).toEqual(["11-07T05:30", "11-08T06:30"]);
});

it.each([
  ["30 1,2 * * *", "America/New_York", "2027-11-07T04:00Z", "05:30 07:30"],
  ["0 0,1 * * *", "America/New_York", "2027-11-07T03:59Z", "04:00 05:00"],
  ["15,45 1 * * *", "America/New_York", "2027-11-07T04:00Z", "05:15 05:45"],
  ["0 30 1-2 * * *", "America/New_York", "2027-11-07T05:40Z", "07:30"],
  ["30 2,3 * * *", "America/New_York", "2027-03-14T05:00Z", "07:00 07:30"],
  ["15,45 2 * * *", "America/New_York", "2027-03-14T05:00Z", "07:00"],
  ["30 2,3 * * *", "Europe/Berlin", "2027-10-30T23:00Z", "00:30 02:30"],
  // The clocks move by half an hour here, and at midnight in Havana.
  ["15,45 2 * * *", "Australia/Lord_Howe", "2027-10-02T14:00Z", "15:30 15:45"],
  ["@daily", "America/Havana", "2027-03-14T03:00Z", "05:00"],
  ["0 * * * *", "America/New_York", "2027-11-07T04:30Z", "05:00 06:00 07:00 08:00"],
  ["0 ? * * *", "America/New_York", "2027-11-07T04:30Z", "05:00 06:00 07:00 08:00"],
  ["0 0 ? * * *", "Europe/Paris", "2027-10-30T23:30Z", "00:00 01:00 02:00 03:00"],
])("runs %s in %s from %s at %s UTC", (expression, timeZone, from, expected) => {
  const schedule = new Schedule(expression, timeZone);
  const end = Date.parse(from) + 4 * 3_600_000;
  const times: string[] = [];
  for (let at = schedule.getNext(Date.parse(from)); at && at < end; at = schedule.getNext(at))
    times.push(new Date(at).toISOString().slice(11, 16));
  expect(times.join(" ")).toBe(expected);
});

it.each([
  ["America/New_York", "2027-11-07T06:00Z"],
  ["America/New_York", "2027-03-14T07:00Z"],
  ["Europe/Berlin", "2027-10-31T01:00Z"],
  ["Australia/Lord_Howe", "2027-04-03T15:00Z"],
  ["Australia/Lord_Howe", "2027-10-02T15:30Z"],
  ["America/Havana", "2027-11-07T05:00Z"],
])("keeps an interval, and always advances, when %s changes at %s", (timeZone, change) => {
  const from = Date.parse(change) - 3 * 3_600_000;
  for (const expression of ["*/15 * * * *", "*/15 0-23 * * *", "*/15 */2 * * *", "0 * * * *"]) {
    const schedule = new Schedule(expression, timeZone);
    for (let at = from; at < from + 6 * 3_600_000; at += 900_000) {
      const next = schedule.getNext(at) ?? 0;
      expect(next).toBeGreaterThan(at);
      expect(schedule.getNext(next - 1)).toBe(next);
      if (expression === "*/15 * * * *") expect(next).toBe(at + 900_000);
    }
  }
});

it("rejects an invalid job when the store is defined", () => {
  const invalid = expect.objectContaining({ code: "OCTOPII_STORE_INVALID_DEFINITION" });
  for (const job of [
    { schedule: "often" },
    { schedule: "0 0 31 2 *" },
    { schedule: "* * * * *", timeZone: "Mars/Olympus" },
    { schedule: "* * * * *", timeZone: "" },
  ])
    expect(() => withCron(app, { job })).toThrow(invalid);
  expect(() => withCron(app, { typo: { schedule: "* * * * *" } } as never)).toThrow(invalid);
});
