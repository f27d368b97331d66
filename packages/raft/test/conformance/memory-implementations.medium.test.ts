import { describe, test } from "vitest";
import { testLogStorage, testSnapshotStorage } from "../../src/conformance/index.ts";
import { logFixture, microtaskScheduler, requireLoadFirst, snapshotFixture } from "./fixtures.ts";

describe("the in-memory implementations pass the conformance suites", () => {
  const faults = ["failWrites", "corrupt"] as const;
  const suites = [
    testLogStorage("log, synchronous writes", () => logFixture(null), { faults }),
    testLogStorage("log, asynchronous writes", () => logFixture(microtaskScheduler), {
      faults,
      crashPoints: 30,
    }),
    testLogStorage("log, loaded first", () => logFixture(microtaskScheduler, requireLoadFirst), {
      faults,
    }),
    testSnapshotStorage("snapshots", () => snapshotFixture(), { faults: ["corrupt"] }),
  ];
  for (const { name, run } of suites.flat()) test(name, run);
});
