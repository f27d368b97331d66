import { once } from "node:events";
import { runInNewContext } from "node:vm";
import { byteValues } from "@octopii/test-helpers/node-values";
import { afterAll, describe, expect, it } from "vitest";
import { createRuntime, defineWorkerTask, type TaskContext, transferred } from "../src/index.ts";
import { getOutcome } from "./support/get-outcome.ts";

const module = new URL("./workers.mjs", import.meta.url);
const echo = defineWorkerTask<(value: unknown) => unknown>(module, "echo");
const failAll = defineWorkerTask<(input: undefined) => never>(module, "failAll");

const runtime = createRuntime({ workers: 1 });
afterAll(() => runtime.close());

describe("run()", () => {
  it.each(Object.entries(byteValues))("passes %s as a plain array", async (_name, create) => {
    const expected = Uint8Array.of(1, 2, 3);
    expect(await runtime.run(echo, create())).toStrictEqual(expected);
    expect(await runtime.run(echo, { data: create() })).toStrictEqual({ data: expected });
  });

  describe.each([100, 70_000])("with %i bytes", (length) => {
    it.each<[string, (buffer: ArrayBuffer & { resize(length: number): void }) => unknown]>([
      ["reused", (buffer) => new Uint8Array(buffer).fill(0)],
      ["transferred", (buffer) => structuredClone(buffer, { transfer: [buffer] })],
      ["resized", (buffer) => buffer.resize(1)],
    ])("takes the input as it was before it was %s", async (_name, change) => {
      // The ES2023 library of TypeScript has no resizable buffers.
      const buffer = runInNewContext(`new ArrayBuffer(${length}, { maxByteLength: ${length} })`);
      const echoed = runtime.run(echo, new Uint8Array(buffer).fill(7));
      change(buffer);
      expect(Buffer.alloc(length, 7).equals((await echoed) as Uint8Array)).toBe(true);
    });
  });

  it("refuses a nested transferred(), which would be cloned as an empty object", async () => {
    const bytes = Uint8Array.of(1);
    const nested = { inner: transferred(bytes, [bytes.buffer]) };
    expect(await getOutcome(runtime.run(echo, nested))).toMatchObject({ name: "DataCloneError" });
  });

  it("keeps the errors of an AggregateError", async () => {
    const error = await getOutcome(runtime.run(failAll, undefined));
    expect(error).toBeInstanceOf(AggregateError);
    expect((error as AggregateError).message).toBe("all failed");
    expect((error as AggregateError).errors).toMatchObject([
      { name: "TypeError", message: "first", code: "FIRST" },
      "second",
    ]);
  });
});

describe("run() during close()", () => {
  it.each([
    ["the runtime", "the runtime"],
    ["a group", "the runtime"],
    ["a group", "its group"],
  ])("lets a task of %s call it on %s", async (owner, target) => {
    const closing = createRuntime({ workers: 1 });
    const group = owner === "a group" ? closing.group("images") : closing;
    const task = group.spawn(async ({ sleep }) => {
      await sleep(0);
      return (target === "its group" ? group : closing).run(echo, 1);
    });
    expect(await closing.close({ deadlineMs: 600_000 })).toEqual({ cancelled: [], abandoned: [] });
    expect(await task.join()).toBe(1);
  });

  it("refuses the call of a cancelled task", async () => {
    const closing = createRuntime({ workers: 1 });
    const runLate = async ({ signal }: TaskContext): Promise<unknown> => {
      await once(signal, "abort");
      return getOutcome(closing.run(echo, 1));
    };
    const task = closing.spawn(runLate, { onClose: "cancel" });
    await closing.close();
    expect(await task.join()).toMatchObject({ code: "OCTOPII_RUNTIME_CLOSED", outcome: "failed" });
  });
});
