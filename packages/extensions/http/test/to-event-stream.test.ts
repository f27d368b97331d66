import { defineStore, StoreError, table } from "@octopii/store";
import { testStore } from "@octopii/store/testing";
import { temporalValues } from "@octopii/test-helpers/temporal-values";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { toEventStream } from "../src/index.ts";

/** A live query that yields `values`, and then fails with `error` or waits. */
function createQuery(values: unknown[], error?: Error) {
  return {
    next: vi.fn(async (): Promise<IteratorResult<unknown>> => {
      if (values.length > 0) return { value: values.shift() };
      return error ? Promise.reject(error) : new Promise(() => undefined);
    }),
    return: vi.fn(async () => ({ done: true, value: undefined }) as const),
  };
}

describe("toEventStream", () => {
  it("sends each result, and then the error of a closed node", async () => {
    const query = createQuery(["a\nb", undefined], new StoreError("OCTOPII_CLOSED", "Closed."));
    expect((await toEventStream(query).text()).split("\n\n")).toEqual([
      'data: "a\\nb"',
      "data: null",
      'event: error\nretry: 500\ndata: {"code":"OCTOPII_CLOSED","outcome":"failed"}',
      "",
    ]);
  });

  it("sends each class of Temporal as its ISO 8601 text", async () => {
    const query = createQuery([temporalValues], new StoreError("OCTOPII_CLOSED", ""));
    const texts = Object.entries(temporalValues).map(
      ([type, value]) => `"${type}":"${value.toString()}"`,
    );
    expect(await toEventStream(query).text()).toContain(`data: {${texts.join()}}\n\n`);
  });

  it("sends the whole of a value that has a field named result", async () => {
    const query = createQuery(
      [{ result: "2:1", revision: 7 }],
      new StoreError("OCTOPII_CLOSED", ""),
    );
    expect(await toEventStream(query).text()).toContain('data: {"result":"2:1","revision":7}\n\n');
  });

  it("starts no query before the body is read", async () => {
    const query = createQuery([1]);
    toEventStream(query);
    await new Promise(setImmediate);
    expect(query.next).not.toHaveBeenCalled();
  });

  it("ends a waiting query when the client disconnects", async () => {
    const query = createQuery([1]);
    const reader = toEventStream(query).body?.getReader();
    await reader?.read();
    await Promise.all([reader?.read(), reader?.cancel()]);
    expect(query.return).toHaveBeenCalled();
  });

  it.each([
    ["a set", new Set([1n]), '["1"]'],
    ["a map", new Map([["a", Infinity]]), '[["a","Infinity"]]'],
    ["a date", new Date(0), '"1970-01-01T00:00:00.000Z"'],
    ["bytes", [Uint8Array.of(2), Buffer.of(3), Uint8Array.of(4).buffer], "[[2],[3],[4]]"],
  ])("sends the contents of %s", async (_, result, json) => {
    const event = await toEventStream(createQuery([result]))
      .body?.getReader()
      .read();
    expect(Buffer.from(event?.value).toString()).toBe(`data: ${json}\n\n`);
  });

  it("disables a proxy's buffering, and sends comments while it is idle", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const { headers, body } = toEventStream(createQuery([]));
    expect(headers.get("x-accel-buffering")).toBe("no");
    const reader = body?.getReader();
    for (const _ of [1, 2]) {
      const [event] = await Promise.all([reader?.read(), vi.advanceTimersByTimeAsync(15_000)]);
      expect(Buffer.from(event?.value).toString()).toBe(":\n\n");
    }
    await reader?.cancel();
    expect(vi.getTimerCount()).toBe(0);
  });

  it.each([
    [undefined, 60_000],
    [{ maxDurationMs: 20_000 }, 20_000],
  ])("ends with the options %o after %i ms, even if nothing reads", async (options, ms) => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const query = createQuery([1, 2]);
    const reader = toEventStream(query, options).body?.getReader();
    await reader?.read();
    await vi.advanceTimersByTimeAsync(ms - 1);
    expect(query.return).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1);
    expect(query.return).toHaveBeenCalled();
    expect(Buffer.from((await reader?.read())?.value).toString()).toBe("retry: 500\n\n");
    expect([(await reader?.read())?.done, vi.getTimerCount()]).toEqual([true, 0]);
  });

  it("refuses a watch, which a reconnect would not resume, unless it gets a duration", async () => {
    await using t = await testStore(defineStore({ name: "app", tables: { rows: table() } }));
    expect(() => toEventStream(t.watch("rows"))).toThrow("maxDurationMs: Infinity");
    expect(toEventStream(t.watch("rows"), { maxDurationMs: Infinity }).ok).toBe(true);
    expect(() => toEventStream(createQuery([]), { maxDurationMs: 0 })).toThrow("positive");
  });

  it("ends a query whose result is not JSON", async () => {
    const cycle: unknown[] = [];
    cycle.push(cycle);
    const query = createQuery([cycle]);
    expect(await toEventStream(query).text()).toContain("INTERNAL_ERROR");
    expect(query.return).toHaveBeenCalled();
  });
});
