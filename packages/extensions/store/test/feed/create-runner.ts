import { systemRandom } from "@octopii/system";
import { encodeValue } from "../../src/data/encoding/values.ts";
import { LiveQueryRunner } from "../../src/features/feed/live-queries.ts";
import { defineStore } from "../../src/index.ts";
import { createHandlers } from "../../src/node/create-handlers.ts";
import { createManifest } from "../../src/schema/manifest.ts";
import { ReleaseGate } from "../../src/schema/release-gate.ts";
import type { StoreParts } from "../../src/schema/store-parts.ts";
import { createManualLog } from "../support/manual-log.ts";
import { byCity } from "../tables/directory.ts";

/** Creates a runner whose turns and timers a test takes from `rests`, or else from `ticks`. */
export function createRunner(maxTotalBytes = Infinity) {
  const log = createManualLog();
  const rests: [delayMs: number, resume: () => void][] = [];
  const ticks: typeof rests = [];
  const clock = { now: () => log.time.now, wallTime: () => 0 };
  const guard = { clock, runContained: (run: () => unknown) => run() };
  const module = defineStore({
    name: "runner",
    tables: { people: byCity },
    queries: {
      slow() {
        log.time.now += 3;
      },
      slowCount({ db }, [costMs]: [costMs: number, id: number]) {
        log.time.now += costMs;
        return db.people.count();
      },
      refuse: ({ reject }, bytes: number) => reject("REFUSED", new Uint8Array(bytes)),
      zeros: (_context, bytes: number) => new Uint8Array(bytes),
      count: ({ db }) => db.people.count(),
      byCity: ({ db }) => db.people.by.city.count(),
    },
  });
  const releaseGate = new ReleaseGate(createManifest(module), log.machine.rows);
  const host = { random: systemRandom, releaseGate, maxEntryBytes: 2 ** 20 };
  const { handlers } = createHandlers(module, host, guard);
  const parts: Partial<StoreParts> = {
    ...log,
    handlers,
    clock,
    releaseGate,
    scheduler: {
      nextTurn: (resume) => void rests.push([0, resume]),
      setTimer(delayMs, resume) {
        (delayMs === 1_000 ? ticks : rests).push([delayMs, resume]);
        return { cancel: () => undefined };
      },
    },
    executor: { maxEntryBytes: 100_000 } as StoreParts["executor"],
    filterFailure: (error) => error,
  };
  const runner = new LiveQueryRunner(parts as StoreParts, maxTotalBytes);
  /** Subscribes, and runs the next turn. */
  const add = (name: string, input?: unknown) => {
    const subscription = runner.add({ name, input: encodeValue(input) }, () => null);
    const turn = rests.findIndex(([delayMs]) => delayMs === 0);
    if (turn >= 0) rests.splice(turn, 1)[0]?.[1]();
    return subscription;
  };
  const countRuns = () => handlers.readTotals().reduce((sum, { calls }) => sum + calls, 0);
  return { ...log, runner, rests, ticks, countRuns, add };
}
