import { describe, test } from "vitest";
import {
  createMemoryKeyValue,
  testLogStorage,
  testSnapshotStorage,
  testStateMachine,
} from "../../src/conformance/index.js";
import {
  historyOfKeys,
  loadedFirst,
  logFixture,
  promiseScheduler,
  snapshotFixture,
} from "./fixtures.js";

describe("the memory twins keep their contracts", () => {
  const faults = ["failWrites", "corrupt"] as const;
  const suites = [
    testLogStorage("log, durable at once", () => logFixture(null), { faults }),
    testLogStorage("log, durable later", () => logFixture(promiseScheduler), {
      faults,
      crashPoints: 30,
    }),
    testLogStorage("log, loaded first", () => logFixture(promiseScheduler, loadedFirst), {
      faults,
    }),
    testSnapshotStorage("snapshots", () => snapshotFixture(), { faults: ["corrupt"] }),
    testStateMachine("keys and values", {
      create: () => ({ stateMachine: createMemoryKeyValue() }),
      commands: historyOfKeys,
    }),
  ];
  for (const { name, run } of suites.flat()) test(name, run);
});
