import { createManualTime } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { createRuntime, isRuntimeError, type Runtime, type RuntimeEvent } from "../src/index.ts";
import { getOutcome } from "./support/get-outcome.ts";

interface Harness {
  readonly runtime: Runtime;
  readonly events: RuntimeEvent[];
  /** Advances the clock in small steps, letting promises settle in between. */
  advanceTime(milliseconds: number): Promise<void>;
}

function createHarness(options = {}): Harness {
  const { clock, scheduler, advance } = bindTime(createManualTime());
  const events: RuntimeEvent[] = [];
  const runtime = createRuntime(options, {
    clock,
    scheduler,
    onEvent: (event) => events.push(event),
  });
  const advanceTime = async (milliseconds: number): Promise<void> => {
    for (let passed = 0; passed <= milliseconds; passed += 10) {
      advance(passed === 0 ? 0 : 10);
      for (let jobs = 0; jobs < 20; jobs++) await Promise.resolve();
    }
  };
  return { runtime, events, advanceTime };
}

const bindTime = (time: ReturnType<typeof createManualTime>) => ({
  clock: time.clock,
  scheduler: time.scheduler,
  advance: (milliseconds: number) => time.advance(milliseconds),
});
const never = (): Promise<never> => new Promise(() => undefined);
const untilAborted = ({ signal }: { signal: AbortSignal }): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

describe("a task", () => {
  it("returns its value from every join()", async () => {
    const { runtime } = createHarness();
    const task = runtime.spawn(async () => 42, { name: "answer" });
    expect(task).toMatchObject({ name: "answer", status: "running" });
    expect(await Promise.all([task.join(), task.join()])).toEqual([42, 42]);
    expect(task.status).toBe("succeeded");
    expect(runtime.stats().tasks).toBe(0);
  });

  it("runs synchronously until its first await", () => {
    const { runtime } = createHarness();
    let hasStarted = false;
    runtime.spawn(async () => {
      hasStarted = true;
      await never();
    });
    expect(hasStarted).toBe(true);
    expect(runtime.tasks()).toEqual([{ group: "runtime", name: "task", status: "running" }]);
  });

  it("sleeps on the runtime's clock, and wakes early when cancelled", async () => {
    const { runtime, advanceTime } = createHarness();
    const slept: string[] = [];
    const sleeper = (name: string) => async (context: { sleep(ms: number): Promise<void> }) => {
      await context.sleep(1_000);
      slept.push(name);
    };
    runtime.spawn(sleeper("first"));
    const second = runtime.spawn(sleeper("second"), { name: "second" });
    await advanceTime(500);
    second.cancel(new Error("enough"));
    expect(await getOutcome(second.join())).toMatchObject({
      code: "OCTOPII_RUNTIME_TASK_CANCELLED",
      message: 'Task "second" was cancelled.',
      outcome: "unknown",
      cause: new Error("enough"),
    });
    expect(second.status).toBe("cancelled");
    await advanceTime(600);
    expect(slept).toEqual(["first"]);
    expect(runtime.stats().timers).toBe(0);
  });

  it("is cancelled by its signal, and does not start if already aborted", async () => {
    const { runtime } = createHarness();
    const controller = new AbortController();
    const task = runtime.spawn(untilAborted, { signal: controller.signal });
    controller.abort("stop");
    expect(await getOutcome(task.join())).toMatchObject({
      code: "OCTOPII_RUNTIME_TASK_CANCELLED",
      cause: "stop",
      outcome: "unknown",
    });
    let hasStarted = false;
    const late = runtime.spawn(() => (hasStarted = true), { signal: controller.signal });
    expect(await getOutcome(late.join())).toMatchObject({
      code: "OCTOPII_RUNTIME_TASK_CANCELLED",
      outcome: "failed",
    });
    expect(hasStarted).toBe(false);
  });

  it("succeeds if it returns a value after being cancelled", async () => {
    const { runtime } = createHarness();
    const task = runtime.spawn(async ({ signal }) => {
      await untilAborted({ signal }).catch(() => undefined);
      return "finished anyway";
    });
    task.cancel();
    expect(await task.join()).toBe("finished anyway");
    expect(task.status).toBe("succeeded");
  });

  it("keeps running when a join() is aborted", async () => {
    const { runtime, advanceTime } = createHarness();
    const task = runtime.spawn(async ({ sleep }) => {
      await sleep(100);
      return 1;
    });
    const leaving = new AbortController();
    const joined = getOutcome(task.join({ signal: leaving.signal }));
    leaving.abort("gone");
    expect(await joined).toBe("gone");
    await advanceTime(100);
    expect(await task.join()).toBe(1);
  });
});

describe("a failed task", () => {
  it("emits taskFailed and rejects join(), without affecting other tasks", async () => {
    const { runtime, events } = createHarness();
    const other = runtime.spawn(never);
    const task = runtime.spawn(
      () => {
        throw new TypeError("broken");
      },
      { name: "fragile" },
    );
    expect(await getOutcome(task.join())).toEqual(new TypeError("broken"));
    expect(task.status).toBe("failed");
    expect(events).toEqual([
      {
        type: "taskFailed",
        task: "fragile",
        group: "runtime",
        error: new TypeError("broken"),
        policy: "report",
      },
    ]);
    expect(other.status).toBe("running");
  });

  it("only rejects join() under the ignore policy", async () => {
    const { runtime, events } = createHarness({ onError: "ignore" });
    expect(await getOutcome(runtime.spawn(() => Promise.reject(new Error("no"))).join())).toEqual(
      new Error("no"),
    );
    expect(events).toEqual([]);
  });

  it("closes the runtime under the close-runtime policy", async () => {
    const { runtime, events } = createHarness();
    const loop = runtime.spawn(untilAborted, { onClose: "cancel" });
    const error = new Error("the heart");
    runtime.spawn(() => Promise.reject(error), { name: "heart", onError: "close-runtime" });
    expect(await runtime.closed).toEqual({ cancelled: [], abandoned: [] });
    expect(runtime.state).toBe("closed");
    expect(events).toEqual([
      { type: "taskFailed", task: "heart", group: "runtime", error, policy: "close-runtime" },
      { type: "closing", cause: error },
      { type: "closed" },
    ]);
    expect(loop.status).toBe("cancelled");
  });
});

describe("Runtime.close()", () => {
  it("rejects new work, joins running tasks, and honours onClose: cancel", async () => {
    const { runtime, advanceTime } = createHarness();
    const work = runtime.spawn(async ({ sleep }) => {
      await sleep(400);
      return "done";
    });
    const loop = runtime.spawn(untilAborted, { onClose: "cancel" });
    const closed = runtime.close({ deadlineMs: 1_000 });
    expect(() => runtime.spawn(never)).toThrow(
      expect.objectContaining({ code: "OCTOPII_RUNTIME_CLOSED", outcome: "failed" }),
    );
    expect(() => runtime.group("late")).toThrow(
      expect.objectContaining({ code: "OCTOPII_RUNTIME_CLOSED" }),
    );
    await advanceTime(10);
    expect([work.status, loop.status]).toEqual(["running", "cancelled"]);
    await advanceTime(400);
    expect(await work.join()).toBe("done");
    expect(await closed).toEqual({ cancelled: [], abandoned: [] });
  });

  it("cancels tasks halfway to the deadline, and abandons the rest at the deadline", async () => {
    const { runtime, events, advanceTime } = createHarness();
    const obedient = runtime.spawn(untilAborted, { name: "obedient" });
    const deaf = runtime.spawn(never, { name: "deaf" });
    const closed = runtime.close({ deadlineMs: 1_000 });
    await advanceTime(490);
    expect([obedient.status, deaf.status]).toEqual(["running", "running"]);
    await advanceTime(20);
    expect([obedient.status, deaf.status]).toEqual(["cancelled", "running"]);
    await advanceTime(500);
    expect(await closed).toEqual({ cancelled: ["obedient", "deaf"], abandoned: ["deaf"] });
    expect(await getOutcome(deaf.join())).toMatchObject({
      code: "OCTOPII_RUNTIME_CLOSED",
      outcome: "unknown",
    });
    expect(deaf.status).toBe("abandoned");
    expect(events.map(({ type }) => type)).toEqual(["closing", "taskAbandoned", "closed"]);
    expect(runtime.stats()).toMatchObject({ tasks: 0, timers: 0 });
  });

  it("returns the same promise on repeated calls", async () => {
    const { runtime } = createHarness();
    expect(runtime.close()).toBe(runtime.close({ deadlineMs: 0 }));
    expect(await runtime.close()).toEqual({ cancelled: [], abandoned: [] });
  });

  it("runs beforeClose hooks first, and abandons a hook that hangs", async () => {
    const { runtime, advanceTime } = createHarness();
    const order: string[] = [];
    const group = runtime.group("node 1", {
      beforeClose: async () => {
        order.push("owner");
        await group.close();
      },
    });
    group
      .spawn(untilAborted, { name: "watch", onClose: "cancel" })
      .join()
      .catch(() => order.push("task"));
    runtime.group("stuck", { beforeClose: never });
    const closed = runtime.close({ deadlineMs: 1_000 });
    await advanceTime(1_000);
    expect(await closed).toEqual({ cancelled: [], abandoned: ["stuck"] });
    expect(order).toEqual(["owner", "task"]);
  });

  it.each([
    [0, ["node 1"]],
    [1_500, []],
  ])(
    "keeps timers running for a beforeClose hook with a deadline of %i ms",
    async (deadlineMs, abandoned) => {
      const { runtime, advanceTime } = createHarness();
      const fired: string[] = [];
      const beforeClose = async (): Promise<void> => {
        group.scheduler.setTimer(2_000, () => fired.push("too late"));
        await new Promise<void>((resolve) => group.scheduler.setTimer(1_000, resolve));
        fired.push("closed");
      };
      const group = runtime.group("node 1", { beforeClose });
      const closed = runtime.close({ deadlineMs });
      await advanceTime(3_000);
      expect(await closed).toEqual({ cancelled: [], abandoned });
      expect(fired).toEqual(["closed"]);
    },
  );
});

describe("a task group", () => {
  it("stops only its own tasks and timers on close", async () => {
    const { runtime, advanceTime } = createHarness();
    const [first, second] = [runtime.group("first"), runtime.group("second")];
    const fired: string[] = [];
    for (const group of [first, second])
      group.scheduler.setTimer(500, () => fired.push(group.name));
    const tasks = [first, second].map((group) => group.spawn(untilAborted, { onClose: "cancel" }));
    expect(runtime.tasks()).toHaveLength(2);
    await first.close();
    expect(tasks.map(({ status }) => status)).toEqual(["cancelled", "running"]);
    await advanceTime(600);
    expect(fired).toEqual(["second"]);
    first.scheduler.setTimer(1, () => fired.push("after the close"));
    await advanceTime(100);
    expect(fired).toEqual(["second"]);
    expect(() => first.spawn(never)).toThrow(
      expect.objectContaining({ code: "OCTOPII_RUNTIME_CLOSED" }),
    );
  });
});

describe("runtime limits and validation", () => {
  it("rejects tasks beyond maxTasks, counted across all groups", async () => {
    const { runtime } = createHarness({ maxTasks: 2 });
    const group = runtime.group("other");
    const [task] = [runtime.spawn(untilAborted), group.spawn(never)];
    const full = expect.objectContaining({ code: "OCTOPII_RUNTIME_BUSY", outcome: "failed" });
    expect(() => runtime.spawn(never)).toThrow(full);
    expect(() => group.spawn(never)).toThrow(full);
    task.cancel();
    await getOutcome(task.join());
    expect(group.spawn(never).status).toBe("running");
  });

  it("reports all invalid options in one error", () => {
    const wrong = { workers: -1, maxTasks: 0, onError: "panic", threads: 4 } as never;
    expect(() => createRuntime(wrong)).toThrow(
      /threads is not an option; workers must be .* not -1; maxTasks .*; onError must be one of/,
    );
    try {
      createRuntime(wrong);
    } catch (error) {
      expect(isRuntimeError(error, "OCTOPII_RUNTIME_INVALID_CONFIGURATION")).toBe(true);
    }
  });

  it("rejects a task that is not a function or has an unknown policy", () => {
    const { runtime } = createHarness();
    expect(() => runtime.spawn("work" as never)).toThrow(TypeError);
    expect(() => runtime.spawn(never, { onError: "panic" as never })).toThrow(
      /onError must be one of report, ignore, close-runtime/,
    );
    expect(() => runtime.spawn(never, { onClose: "abandon" as never })).toThrow(
      /onClose must be one of join, cancel, not "abandon"/,
    );
  });
});

describe("a beforeClose hook that throws synchronously", () => {
  it("does not keep the runtime from closing", async () => {
    const { runtime, advanceTime } = createHarness();
    const beforeClose = (): never => {
      throw new Error("not started");
    };
    runtime.group("server", { beforeClose });
    void runtime.close();
    await advanceTime(20);
    expect(runtime.state).toBe("closed");
  });
});
