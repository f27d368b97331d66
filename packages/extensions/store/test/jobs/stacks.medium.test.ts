import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { describeFailure, describeStack } from "../../src/features/jobs/shared.ts";
import { defineStore, type StoreNodeOptions } from "../../src/index.ts";

function explode(): never {
  throw new Error("Exploded\n    at quoted (other.js:1:1)");
}

const store = defineStore({
  name: "stacks",
  commands: {
    explode: () => explode(),
    start({ schedule, enqueue }) {
      schedule({ key: "a", afterMs: 0 }, "explode");
      for (const name of ["once", "twice", "deep", "plain"] as const) enqueue(name);
    },
  },
  jobs: {
    once: { maxAttempts: 1, run: () => explode() },
    twice: { maxAttempts: 2, retryDelayMs: 60_000, run: () => explode() },
    plain: { maxAttempts: 1, run: () => Promise.reject({ status: 503, code: "DOWN" }) },
    deep: {
      maxAttempts: 1,
      run: () => Promise.reject({ message: "Deep", stack: "\n    at a (b.js:1:1)".repeat(500) }),
    },
  },
});

async function readErrors(options: Partial<StoreNodeOptions> = {}) {
  const getOptions = () => ({ timers: { maxAttempts: 1 }, ...options });
  const { run, world, nodes } = await startCluster(store, { options: getOptions });
  const { commands, jobs } = nodes[0] as (typeof nodes)[number];
  await run(commands.start());
  await world.runFor(3_000);
  const names = ["timer:explode", "once", "twice", "deep", "plain"];
  const pages = names.map((name) =>
    jobs.list({ name, state: name === "twice" ? "delayed" : "failed" }),
  );
  return (await run(Promise.all(pages))).map((page) => page.jobs[0]?.error);
}

it("keeps the first frames of the stack, in a dead letter only", async () => {
  const [timer, job, delayed, deep] = await readErrors();
  for (const error of [timer, job])
    expect(error?.stack).toMatch(/^at explode \(.*stacks\.medium\.test/);
  expect(Object.keys(delayed ?? {})).toEqual(["message"]);
  expect(deep?.stack).toBe(Array(128).fill("at a (b.js:1:1)").join("\n"));
});

it("records the message or the fields of a thrown object that is not an Error", async () => {
  const [, , , deep, plain] = await readErrors();
  expect(deep?.message).toBe("Deep");
  expect(plain).toEqual({ message: "{ code: 'DOWN', status: 503 }", code: "DOWN" });
});

it("marks the cut of a long message, and lists the errors inside an AggregateError", () => {
  expect(describeFailure(new Error("x".repeat(1_000))).message).toBe("x".repeat(1_000));
  expect(describeFailure(new Error("😀".repeat(501))).message).toBe(`${"😀".repeat(499)}…`);
  const all = new AggregateError([new Error("EU is down"), new Error("US is down")], "No mirror");
  expect(describeFailure(all).message).toBe("No mirror: [EU is down; US is down]");
});

it("records no stack if that is turned off", async () => {
  for (const error of await readErrors({ recordStacks: false })) {
    expect(error).toHaveProperty("message");
    expect(error).not.toHaveProperty("stack");
  }
});

it("leaves out a stack that does not fit in an entry", async () => {
  const [, , , deep] = await readErrors({ maxEntryBytes: 2_048 });
  expect(deep).toEqual({ message: expect.any(String) });
});

it("finds no frames in a value that is not an error", () => {
  const hostile = new Proxy({}, { get: () => explode() });
  for (const value of [undefined, "text", { stack: 1 }, { stack: "none" }, hostile])
    expect(describeStack(value)).toBeUndefined();
});
