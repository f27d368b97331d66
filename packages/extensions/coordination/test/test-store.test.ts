import { defineStore } from "@octopii/store";
import { testStore } from "@octopii/store/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { type CronRun, withCron } from "../src/index.ts";

const dayMs = 86_400_000;

it.each(["real", "fake"])("advances over every time of a cron job with %s timers", async (kind) => {
  if (kind === "fake") vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const runs: [scheduledAt: number, ranAt: number][] = [];
  const report = ({ scheduledAt }: CronRun): void => void runs.push([scheduledAt, t.now()]);
  const store = defineStore({ name: "reports", jobs: { report } });
  const now = Date.UTC(2030, 0, 1);
  const t = await testStore(withCron(store, { report: { schedule: "0 12 * * *" } }), { now });
  onTestFinished(() => t.close());
  await t.advance(31 * dayMs);
  const times = Array.from({ length: 31 }, (_, day) => now + (day + 0.5) * dayMs);
  expect(runs).toEqual(times.map((time) => [time, time]));
});
