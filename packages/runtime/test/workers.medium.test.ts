import { createHash } from "node:crypto";
import { threadId } from "node:worker_threads";
import { afterEach, describe, expect, expectTypeOf, it } from "vitest";
import {
  createRuntime,
  defineWorkerTask,
  type Runtime,
  type RuntimeEvent,
  type RuntimeOptions,
  transferred,
  type WorkerTask,
} from "../src/index.ts";
import { getOutcome } from "./support/get-outcome.ts";

const module = new URL("./workers.mjs", import.meta.url);
const hash = defineWorkerTask<(bytes: Uint8Array) => string>(module, "hash");
const whichThread = defineWorkerTask<(input: undefined) => number>(module, "whichThread");
const fail = defineWorkerTask<(message: string) => never>(module, "fail");
const raise = defineWorkerTask<(value: unknown) => never>(module, "raise");
const load = defineWorkerTask<(path: string) => never>(module, "load");
const double = defineWorkerTask<(n: number) => number>(
  new URL("./workers.cjs", import.meta.url),
  "double",
);
const exit = defineWorkerTask<(input: undefined) => never>(module, "exit");
const spin = defineWorkerTask<(input: undefined) => never>(module, "spin");
const waitFor = defineWorkerTask<(cells: Int32Array) => string>(module, "waitFor");
const fill: WorkerTask<ArrayBuffer, ArrayBuffer> = defineWorkerTask<
  (buffer: ArrayBuffer) => ReturnType<typeof transferred<ArrayBuffer>>
>(module, "fill");

const opened: Runtime[] = [];
afterEach(async () => {
  for (const runtime of opened.splice(0)) await runtime.close({ deadlineMs: 0 });
});
function open(
  options: RuntimeOptions = {},
  onEvent: (event: RuntimeEvent) => void = () => undefined,
): Runtime {
  const runtime = createRuntime({ workers: 2, ...options }, { onEvent });
  opened.push(runtime);
  return runtime;
}
/** Creates shared cells: the first releases the workers, the second counts those that started. */
const sharedCells = (): Int32Array => new Int32Array(new SharedArrayBuffer(8));
const release = (cells: Int32Array): void => {
  Atomics.store(cells, 0, 1);
  Atomics.notify(cells, 0);
};
async function waitUntilStarted(cells: Int32Array, count: number): Promise<void> {
  while (Atomics.load(cells, 1) < count) await new Promise((resolve) => setTimeout(resolve, 5));
}

describe("Runtime.run()", () => {
  it("calls a function on a worker thread and returns its result", async () => {
    const runtime = open();
    const bytes = new TextEncoder().encode("octopus");
    expect(await runtime.run(hash, bytes)).toBe(
      createHash("sha256").update("octopus").digest("hex"),
    );
    expect(bytes.length).toBe(7);
    expect(await runtime.run(whichThread, undefined)).not.toBe(threadId);
    expect(await runtime.run(double, 21)).toBe(42);
  });

  it("runs many concurrent calls without a MaxListenersExceededWarning", async () => {
    const warnings: string[] = [];
    const onWarning = ({ name }: Error): number => warnings.push(name);
    process.on("warning", onWarning);
    const runtime = open();
    await Promise.all(Array.from({ length: 20 }, () => runtime.run(whichThread, undefined)));
    await new Promise((resolve) => setImmediate(resolve));
    process.off("warning", onWarning);
    expect(warnings).toEqual([]);
  });

  it("transfers buffers in both directions instead of copying them", async () => {
    const runtime = open();
    const buffer = new ArrayBuffer(64 * 1024);
    const filled = await runtime.run(fill, buffer, { transfer: [buffer] });
    expect(buffer.byteLength).toBe(0);
    expect(filled.byteLength).toBe(64 * 1024);
    expect(new Uint8Array(filled).every((byte) => byte === 7)).toBe(true);
  });

  it("keeps a thread's timers running between calls", async () => {
    const cells = sharedCells();
    await open().run({ ...waitFor, name: "mirror" }, cells);
    release(cells);
    await waitUntilStarted(cells, 1);
    expect([...cells]).toEqual([1, 1]);
  });

  it("takes the input and the transferred buffers at the call", async () => {
    const runtime = open({ workers: 1 });
    const echo = defineWorkerTask<(value: unknown) => unknown>(module, "echo");
    const chunk = Uint8Array.of(1);
    const calls = [
      runtime.run(echo, chunk),
      runtime.run(echo, { chunk: chunk.fill(2) }),
      runtime.run(echo, chunk.fill(3), { transfer: [chunk.buffer] }),
    ];
    expect(chunk.byteLength).toBe(0);
    expect(await Promise.all(calls)).toEqual([
      Uint8Array.of(1),
      { chunk: Uint8Array.of(2) },
      Uint8Array.of(3),
    ]);
    await expect(runtime.run(echo, { open })).rejects.toMatchObject({ name: "DataCloneError" });
    expect(runtime.stats().runs).toBe(0);
  });

  it("types a Buffer as the Uint8Array that arrives", async () => {
    type Json = string | Json[] | { [key: string]: Json };
    type Message<Bytes> = { parts: Bytes[]; json?: Json };
    const echo = defineWorkerTask<(value: Message<Buffer>) => Message<Buffer>>(module, "echo");
    const runtime = open();
    const input = { parts: [Buffer.of(1)] };
    // The function would not receive a Buffer, so this call needs a cast.
    type Accepted = typeof echo extends WorkerTask<infer Input, unknown> ? Input : unknown;
    expectTypeOf(input).not.toExtend<Accepted>();
    const result = await runtime.run(echo, input as never);
    expectTypeOf(result.parts).toEqualTypeOf<Uint8Array[]>();
    expect(result satisfies Message<Uint8Array>).toStrictEqual({ parts: [Uint8Array.of(1)] });
  });

  it("propagates errors thrown by the function, and stays usable", async () => {
    const runtime = open();
    expect(await getOutcome(runtime.run(fail, "not like this"))).toMatchObject({
      name: "TypeError",
      message: "not like this",
    });
    const error = await getOutcome(runtime.run(load, "no such file"));
    expect(error).toBeInstanceOf(RangeError);
    expect(error).toMatchObject({
      name: "LoadError",
      message: "not loaded",
      code: "NOT_LOADED",
      cause: { code: "ENOENT" },
    });
    expect((error as Error).stack).toContain("workers.mjs");
    for (const value of [null, undefined, 0, { code: 7 }])
      await expect(runtime.run(raise, value)).rejects.toEqual(value);
    await expect(runtime.run({ ...raise, name: "absent" }, 0)).rejects.toThrow(
      /does not export a function "absent"/,
    );
    const uncopied = await getOutcome(runtime.run({ ...raise, name: "uncopyable" }, 0));
    expect(String(uncopied)).toContain("could not be cloned");
    expect(await runtime.run(whichThread, undefined)).toBeGreaterThan(0);
  });

  it("keeps the cloneable fields of a thrown object, and does not turn it into text", async () => {
    const thrown = open().run({ ...raise, name: "raiseUncopyable" }, 0);
    await expect(thrown).rejects.toEqual({
      headers: { authorization: "secret" },
      errors: [{ message: "Declined" }],
    });
  });

  it("fails with WORKER_LOST if the thread exits, and replaces the thread", async () => {
    const runtime = open({ workers: 1 });
    expect(await getOutcome(runtime.run(exit, undefined))).toMatchObject({
      code: "OCTOPII_RUNTIME_WORKER_LOST",
      outcome: "unknown",
    });
    expect(await runtime.run(whichThread, undefined)).toBeGreaterThan(0);
  });

  it("terminates and replaces the thread of a running call that is aborted", async () => {
    const runtime = open({ workers: 1 });
    const controller = new AbortController();
    const spinning = getOutcome(runtime.run(spin, undefined, { signal: controller.signal }));
    const waiting = runtime.run(whichThread, undefined);
    setTimeout(() => controller.abort("too long"), 200);
    expect(await spinning).toBe("too long");
    expect(await waiting).toBeGreaterThan(0);
  });

  it("does not start a queued call that was aborted", async () => {
    const runtime = open({ workers: 1 });
    const cells = sharedCells();
    const holding = runtime.run(waitFor, cells);
    await waitUntilStarted(cells, 1);
    const controller = new AbortController();
    const waiting = getOutcome(runtime.run(waitFor, cells, { signal: controller.signal }));
    controller.abort("changed my mind");
    expect(await waiting).toBe("changed my mind");
    release(cells);
    expect(await holding).toBe("waited");
    expect(Atomics.load(cells, 1)).toBe(1);
    expect(
      await getOutcome(runtime.run(hash, new Uint8Array(1), { signal: controller.signal })),
    ).toBe("changed my mind");
  });

  it("rejects calls beyond maxQueuedRuns until the queue has room", async () => {
    const runtime = open({ workers: 1, maxQueuedRuns: 2 });
    const cells = sharedCells();
    const calls = Array.from({ length: 3 }, () => runtime.run(waitFor, cells));
    expect(await getOutcome(runtime.run(waitFor, cells))).toMatchObject({
      code: "OCTOPII_RUNTIME_BUSY",
      message: expect.stringContaining("maxQueuedRuns is 2"),
      outcome: "failed",
    });
    expect(runtime.stats().runs).toBe(3);
    release(cells);
    expect(await Promise.all(calls)).toEqual(["waited", "waited", "waited"]);
    expect(await runtime.run(waitFor, cells)).toBe("waited");
    expect(Atomics.load(cells, 1)).toBe(4);
  });

  it("queues 50,000 calls by default", { timeout: 120_000 }, async () => {
    const runtime = open();
    const calls = Array.from({ length: 50_000 }, (_, n) => getOutcome(runtime.run(double, n)));
    expect(runtime.stats().runs).toBe(50_000);
    await runtime.close({ deadlineMs: 0 });
    await Promise.all(calls);
  });

  it("rejects calls beyond maxQueuedBytes, and counts only the bytes of a slice", async () => {
    const runtime = open({ workers: 1, maxQueuedBytes: 25_000 });
    const echo = defineWorkerTask<(value: unknown) => unknown>(module, "echo");
    const input = { slice: new Uint8Array(100_000).subarray(0, 5_000), text: "x".repeat(5_000) };
    // The second round shows that the first has released its bytes.
    for (let round = 0; round < 2; round++) {
      const controller = new AbortController();
      const { signal } = controller;
      const run = () => getOutcome(runtime.run(echo, input, { signal }));
      const calls = Array.from({ length: 1 + 3 }, run);
      const refused = run();
      expect(runtime.stats().runs).toBe(calls.length);
      controller.abort();
      expect(await refused).toMatchObject({
        code: "OCTOPII_RUNTIME_BUSY",
        message: expect.stringContaining("maxQueuedBytes (25000)"),
      });
      await Promise.all(calls);
    }
  });
});

describe("closing a runtime with workers", () => {
  it("waits for calls that finish in time, and terminates the others", async () => {
    const runtime = open();
    const cells = sharedCells();
    const ending = runtime.run(waitFor, cells);
    const endless = getOutcome(runtime.run(spin, undefined));
    await waitUntilStarted(cells, 1);
    const closed = runtime.close({ deadlineMs: 1_000 });
    release(cells);
    expect(await ending).toBe("waited");
    expect(await endless).toMatchObject({ code: "OCTOPII_RUNTIME_CLOSED", outcome: "unknown" });
    expect(await closed).toEqual({ cancelled: [], abandoned: [] });
    expect(await getOutcome(runtime.run(hash, new Uint8Array(1)))).toMatchObject({
      code: "OCTOPII_RUNTIME_CLOSED",
      outcome: "failed",
    });
    expect(runtime.stats()).toMatchObject({ runs: 0, tasks: 0 });
  });

  it("terminates a group's calls when the group closes", async () => {
    const runtime = open({ workers: 1 });
    const group = runtime.group("node 1");
    const endless = getOutcome(group.run(spin, undefined));
    await group.close({ deadlineMs: 100 });
    expect(await endless).toMatchObject({ code: "OCTOPII_RUNTIME_CLOSED", outcome: "unknown" });
    expect(await runtime.run(whichThread, undefined)).toBeGreaterThan(0);
  });
});

describe("worker pool setup", () => {
  it("fails with INVALID_CONFIGURATION if workers is 0", async () => {
    expect(await getOutcome(open({ workers: 0 }).run(hash, new Uint8Array(1)))).toMatchObject({
      code: "OCTOPII_RUNTIME_INVALID_CONFIGURATION",
    });
  });

  it("requires a file URL or an absolute path for the module", () => {
    expect(() => defineWorkerTask("./hash.js")).toThrow(/file: URL or an absolute path/);
    expect(() => defineWorkerTask("/srv/hash.js", "")).toThrow(TypeError);
    expect(transferred(1, [])).toBeTypeOf("object");
  });
});
