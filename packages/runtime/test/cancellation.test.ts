import { once } from "node:events";
import { describe, expect, it } from "vitest";
import { createRuntime, type TaskContext } from "../src/index.ts";
import { getOutcome } from "./support/get-outcome.ts";

function createHarness() {
  const lines: [string, object][] = [];
  const record = (fields: object, message: string): void => void lines.push([message, fields]);
  const ignore = (): void => undefined;
  const logger = { trace: ignore, debug: ignore, info: ignore, warn: record, error: record };
  return { runtime: createRuntime({}, { logger }), lines };
}

const sleepLong = ({ sleep }: TaskContext): Promise<void> => sleep(1e6);

/** Returns a task that throws once it is cancelled. */
const throwOnAbort =
  (create: (reason: unknown) => unknown) =>
  async ({ signal }: TaskContext): Promise<never> => {
    await once(signal, "abort");
    throw create(signal.reason);
  };

describe("a cancelled task", () => {
  it.each<[string, (context: TaskContext) => Promise<unknown>]>([
    ["the signal's reason", sleepLong],
    ["the AbortError of Node.js", ({ signal }) => once(new EventTarget(), "never", { signal })],
    ["an AbortError without a cause", throwOnAbort(() => new DOMException("", "AbortError"))],
    ["an error that wraps the reason", throwOnAbort((cause) => new Error("Stopped", { cause }))],
  ])("is not logged if it throws %s", async (_name, run) => {
    const { runtime, lines } = createHarness();
    runtime.spawn(run, { onClose: "cancel" });
    expect(await runtime.close()).toEqual({ cancelled: [], abandoned: [] });
    expect(lines).toEqual([]);
  });

  it.each([
    ["a failed write", new Error("ENOSPC")],
    ["the abort of another signal", Object.assign(new Error(), { name: "AbortError", cause: 1 })],
  ])("is logged if it throws %s", async (_name, error) => {
    const { runtime, lines } = createHarness();
    runtime.spawn(
      throwOnAbort(() => error),
      { onClose: "cancel" },
    );
    await runtime.close();
    expect(lines).toMatchObject([["Task failed", { err: error }]]);
  });

  it("does not close the runtime if it throws an error of its own", async () => {
    const { runtime, lines } = createHarness();
    const run = throwOnAbort(() => new Error("canceled"));
    const task = runtime.spawn(run, { onError: "close-runtime" });
    task.cancel();
    await getOutcome(task.join());
    expect(await runtime.spawn(() => "open").join()).toBe("open");
    expect(lines).toMatchObject([["Task failed", { policy: "report" }]]);
  });

  it("is logged if its signal times out, also before its start", async () => {
    const { runtime, lines } = createHarness();
    const controller = new AbortController();
    const { signal } = controller;
    const task = runtime.spawn(sleepLong, { name: "slow", signal });
    runtime.spawn(sleepLong, { name: "ignored", signal, onError: "ignore" });
    controller.abort(new DOMException("Timed out", "TimeoutError"));
    await getOutcome(task.join());
    runtime.spawn(sleepLong, { name: "late", signal });
    expect(lines).toMatchObject([
      ["Task timed out", { task: "slow" }],
      ["Task timed out", { task: "late" }],
    ]);
  });
});

it("logs and lists the unfinished tasks that close() cancels, in every group", async () => {
  const { runtime, lines } = createHarness();
  const group = runtime.group("node", { beforeClose: () => group.close({ deadlineMs: 0 }) });
  group.spawn(sleepLong, { name: "upload" });
  runtime.spawn(sleepLong, { name: "report" });
  runtime.spawn(sleepLong, { name: "loop", onClose: "cancel" });
  expect(await runtime.close({ deadlineMs: 0 })).toEqual({
    cancelled: ["report", "upload"],
    abandoned: [],
  });
  const message = "Tasks cancelled after half of the close deadline";
  expect(lines).toMatchObject([
    [message, { group: "node", tasks: ["upload"] }],
    [message, { group: "runtime", tasks: ["report"] }],
  ]);
});
