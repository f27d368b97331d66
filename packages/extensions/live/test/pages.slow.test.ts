import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineStore, startNode, table } from "@octopii/store";
import { initTRPC } from "@trpc/server";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { createLiveClient, type LiveProcedure } from "../src/client/index.ts";
import { createLiveHandler } from "../src/index.ts";
import { post, url } from "./support.ts";

const board = defineStore({
  name: "board",
  tables: { cards: table<string>() },
  commands: { move: ({ db }, column: string) => db.cards.set("card", column) },
  queries: {
    count: ({ db }, column: string) => Number((db.cards.get("card") ?? "todo") === column),
    text: (_, length: number) => "x".repeat(length),
  },
});

const poll = (read: () => unknown) => expect.poll(read, { timeout: 20_000, interval: 5 });

/** Serves a real node, behind a proxy that never reports a closed request. */
async function serveBoard(limits: { maxQueries?: number; maxBytes?: number } = {}) {
  const directory = mkdtempSync(join(tmpdir(), "live-"));
  const node = await startNode(board, { directory });
  onTestFinished(async () => {
    vi.unstubAllGlobals();
    await node.close();
    rmSync(directory, { recursive: true });
  });
  const t = initTRPC.context<{ user: string }>().create();
  const router = t.router({
    count: t.procedure.input(String).subscription(({ input }) => node.live.count(input)),
    text: t.procedure.input(Number).subscription(({ input }) => node.live.text(input)),
    aborted: t.procedure.subscription(() => node.live.text(1, { signal: AbortSignal.abort() })),
    wrapped: t.procedure.subscription(async function* () {
      yield* node.live.text(1);
    }),
  });
  const onError = vi.fn();
  const handler = createLiveHandler({
    router,
    createContext: ({ headers }) => ({ user: headers.get("user") ?? "" }),
    identify: ({ user }) => user,
    onError,
    ...limits,
  });
  const sent = { bytes: 0 };
  vi.stubGlobal("fetch", async (address: string, init: RequestInit) => {
    const response = await handler(new Request(address, { ...init, signal: null }));
    const meter = new TransformStream<Uint8Array>({
      transform(chunk, controller) {
        sent.bytes += chunk.length;
        controller.enqueue(chunk);
      },
    });
    return new Response(response.body?.pipeThrough(meter), response);
  });
  const open = (user = "ada") =>
    createLiveClient<typeof router>({ url, headers: () => ({ user }) });
  return { node, handler, onError, sent, open };
}

/** Subscribes, and resolves with "result" or the code of the first error. */
function show<Input>(procedure: LiveProcedure<Input, string>, input: Input): Promise<string> {
  return new Promise((resolve) => {
    onTestFinished(procedure.subscribe(input, ({ error }) => resolve(error?.code ?? "result")));
  });
}

it("shows a moving card exactly once, also while queries are added", async () => {
  const { node, open } = await serveBoard();
  const live = open();
  const counts = { todo: 0, done: 0 };
  const totals = new Set<number>();
  for (const column of ["todo", "done"] as const)
    onTestFinished(
      live.count.subscribe(column, ({ result = Number.NaN }) => {
        counts[column] = result;
        queueMicrotask(() => totals.add(counts.todo + counts.done));
      }),
    );
  for (let move = 0; move < 20; move++) {
    const column = move % 2 ? "todo" : "done";
    if (move % 3 === 0) void show(live.text, move);
    await node.commands.move(column);
    await poll(() => counts[column]).toBe(1);
  }
  expect([...totals]).toEqual([1]);
});

it("sends no result again for twelve new queries, and charges no replaced stream", async () => {
  const { open, sent } = await serveBoard({ maxQueries: 13, maxBytes: 250_000 });
  const live = open();
  await show(live.text, 200_000);
  sent.bytes = 0;
  for (let length = 1; length <= 12; length++) expect(await show(live.text, length)).toBe("result");
  expect(sent.bytes).toBeLessThan(4_000);
});

it("ends only the query that throws, is aborted or comes from a generator", async () => {
  const { open, onError } = await serveBoard();
  const live = open();
  const errors: unknown[] = [];
  for (const procedure of [live.wrapped, live.aborted])
    procedure.subscribe(undefined, ({ error }) => errors.push(error));
  live.text.subscribe(-1, ({ error }) => errors.push(error));
  expect(await show(live.text, 1)).toBe("result");
  expect(errors).toMatchObject(Array(3).fill({ isFinal: true }));
  expect(onError.mock.calls[0]?.[0].message).toContain("wrapped must return live.NAME(input)");
});

describe("a caller's budget", () => {
  it.each([{ maxQueries: 2 }, { maxBytes: 25_000 }])(
    "of %j covers all of its browsers, and refuses only its new query",
    async (limits) => {
      const { node, open } = await serveBoard(limits);
      const [first, second] = [open("eve"), open("eve")];
      const seen: unknown[] = [];
      await show(first.text, 15_000);
      onTestFinished(second.count.subscribe("done", ({ result }) => seen.push(result)));
      expect(await show(second.text, 15_000)).toBe("TOO_MANY_REQUESTS");
      expect(await show(open("ada").text, 15_000)).toBe("result");
      await poll(() => seen).toEqual([0]);
      await node.commands.move("done");
      await poll(() => seen).toEqual([0, 1]);
    },
  );

  it("counts equal queries once, and is free again when their stream ends", async () => {
    const { handler, open } = await serveBoard({ maxQueries: 2 });
    const live = open("");
    const response = await handler(post(Array(5_000).fill(["text", "1"])));
    expect([await show(live.text, 2), await show(live.text, 3)]).toEqual([
      "result",
      "TOO_MANY_REQUESTS",
    ]);
    await response.body?.cancel();
    expect(await show(live.text, 3)).toBe("result");
  });

  it("ends a query that can never fit", async () => {
    const { open } = await serveBoard({ maxBytes: 1_000 });
    expect(await show(open().text, 2_000)).toBe("OCTOPII_TOO_LARGE");
  });

  it("needs identify in production", () => {
    vi.stubEnv("NODE_ENV", "production");
    onTestFinished(() => void vi.unstubAllEnvs());
    const options = { router: initTRPC.create().router({}), createContext: () => ({}) };
    expect(() => createLiveHandler(options)).toThrow("options.identify must be a function");
  });
});
