import { EventEmitter, once } from "node:events";
import { type LiveQuerySource, liveQueryHandleKey } from "@octopii/machine-common";
import { initTRPC } from "@trpc/server";
import { onTestFinished, vi } from "vitest";
import { z } from "zod";
import type { LiveClientOptions } from "../src/client/create-live-client.ts";
import { createLiveClient, type LiveState } from "../src/client/index.ts";
import { createLiveHandler } from "../src/index.ts";

export const url = "http://127.0.0.1/live";

/** Delivers in a microtask, so that fake timers control everything. */
class FakeChannel {
  static readonly open = new Set<FakeChannel>();
  readonly name: string;
  onmessage?: (event: { data: unknown }) => void;

  constructor(name: string) {
    this.name = name;
    FakeChannel.open.add(this);
  }

  postMessage(message: unknown): void {
    if (!FakeChannel.open.has(this)) return;
    const data = structuredClone(message);
    for (const other of FakeChannel.open)
      if (other !== this && other.name === this.name)
        queueMicrotask(() => FakeChannel.open.has(other) && other.onmessage?.({ data }));
  }

  close(): void {
    FakeChannel.open.delete(this);
  }
}

/** Makes the oldest tab fall silent. */
export const crashOldestTab = () => [...FakeChannel.open][0]?.close();

export const advance = (ms = 500) => vi.advanceTimersByTimeAsync(ms);

export const post = (body: unknown) =>
  new Request(url, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });

/** A response whose events each have one result of the first query. */
export const toResponse = (...results: number[]) =>
  new Response(
    results.map((n) => `data: {"index":0,"hash":"${n}","result":"[${n}]"}\n\n`).join(""),
    { headers: { "content-type": "text/event-stream" } },
  );

/** A server in fake time, whose every query has one value. An error in its place is thrown. */
export function createServer(limits: { maxBytes?: number } = {}) {
  vi.useFakeTimers({
    toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "Date", "performance"],
  });
  const changes = new EventEmitter().setMaxListeners(0);
  let current: unknown = "first";
  const signals: AbortSignal[] = [];
  const source: LiveQuerySource = {
    async *followGroup(queries, _budget, signal) {
      for (;;) {
        const sent = current;
        if (sent instanceof Error) throw sent;
        const encoded = Buffer.from(String(sent));
        yield queries.map((_, index) => ({ index, encoded, decode: () => sent }));
        if (sent === current) await once(changes, "change", { signal });
      }
    },
  };
  const authorize = vi.fn((_input: unknown): unknown => undefined);
  const t = initTRPC.create();
  const value = t.procedure.input(z.unknown()).subscription(async ({ input, signal }) => {
    signals.push(signal as AbortSignal);
    const { delayMs } = Object(input);
    if (delayMs) await new Promise((resolve) => setTimeout(resolve, delayMs));
    if (input instanceof Set) throw new Error("a secret path");
    await authorize(input);
    const query: unknown = { [liveQueryHandleKey]: { source } };
    return query as AsyncIterable<{ result: unknown; revision: number }>;
  });
  const router = t.router({ value, nested: { value }, write: t.procedure.mutation(() => 1) });
  const [createContext, onError] = [vi.fn(() => ({})), vi.fn()];
  const createHandler = () => createLiveHandler({ router, createContext, onError, ...limits });
  const handler = createHandler();
  const fetch = vi.fn((address: string, init: RequestInit) => handler(new Request(address, init)));
  vi.stubGlobal("fetch", fetch).stubGlobal("BroadcastChannel", FakeChannel);
  onTestFinished(() => {
    FakeChannel.open.clear();
    vi.useRealTimers().unstubAllGlobals();
  });
  const openTab = (options?: Partial<LiveClientOptions>) =>
    createLiveClient<typeof router>({ url, ...options });
  return {
    handler,
    createHandler,
    fetch,
    createContext,
    authorize,
    onError,
    openTab,
    countSubscriptions: () => signals.filter(({ aborted }) => !aborted).length,
    countStreams: () => fetch.mock.calls.filter(([, { signal }]) => !signal?.aborted).length,
    set(result: unknown) {
      current = result;
      changes.emit("change");
    },
    /** Subscribes, and collects each result and the code of each error. */
    watch(input: unknown = 0, tab = openTab()) {
      const seen: unknown[] = [];
      const listener = ({ result, error }: LiveState) => seen.push(error ? error.code : result);
      return { seen, stop: tab.value.subscribe(input, listener) };
    },
  };
}
