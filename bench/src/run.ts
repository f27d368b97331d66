import { execFileSync } from "node:child_process";
import { cpus, totalmem } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { Row } from "./row.ts";

/** The file that `pnpm bench --record` writes. It contains no paths or host names. */
export interface Run {
  /** The day in UTC, such as `2026-12-26`. */
  readonly date: string;
  readonly commit: string;
  readonly machine: {
    readonly cpu: string;
    readonly cores: number;
    readonly memoryBytes: number;
    readonly platform: string;
    /** The share of CPU time that other processes used just before the run, from 0 to 100. */
    readonly busyPercent: number;
  };
  /** The version of a peer is part of its name in each row. */
  readonly versions: { readonly node: string; readonly v8: string };
  /** The `OCTOPII_BENCH_` variables that were set, except those that contain a path. */
  readonly settings: Readonly<Record<string, string | undefined>>;
  readonly rows: readonly Row[];
}

/** Describes the conditions of a run that is about to start. Takes one second. */
export async function describeRun(): Promise<Omit<Run, "rows">> {
  const settings = Object.entries(process.env).filter(([name]) =>
    /^OCTOPII_BENCH_(?!BASELINE$|DIRECTORY$|ETCD$|PROFILES$)/.test(name),
  );
  return {
    date: new Date().toISOString().slice(0, 10),
    commit: execFileSync("git", ["rev-parse", "HEAD"], { encoding: "utf8" }).trim(),
    machine: {
      cpu: cpus()[0]?.model ?? "unknown",
      cores: cpus().length,
      memoryBytes: totalmem(),
      platform: `${process.platform} ${process.arch}`,
      busyPercent: await measureBusyPercent(),
    },
    versions: { node: process.version, v8: process.versions.v8 },
    settings: Object.fromEntries(settings.sort()),
  };
}

async function measureBusyPercent(): Promise<number> {
  const readBusyMs = (): number =>
    cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0);
  const [before, start] = [readBusyMs(), performance.now()];
  await sleep(1_000);
  const availableMs = (performance.now() - start) * cpus().length;
  return Math.min(100, Math.round((100 * (readBusyMs() - before)) / availableMs));
}
