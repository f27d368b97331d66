import { once } from "node:events";
import { get, type IncomingMessage, type ServerResponse } from "node:http";
import { expect, it, onTestFinished, vi } from "vitest";
import { sendResponse, toEventStream } from "../src/index.ts";
import { listen, waitLimit } from "./files/support.ts";

/** Returns a response that never ends, and counts what happens to its body. */
function createEndless() {
  const counts = { pulls: 0, cancels: 0 };
  const body = new ReadableStream(
    {
      pull(controller) {
        counts.pulls++;
        controller.enqueue(new Uint8Array(1 << 20));
      },
      cancel: () => void counts.cancels++,
    },
    { highWaterMark: 0 },
  );
  return { counts, response: new Response(body) };
}

it("sends the status, the headers and every cookie", async () => {
  const url = await listen((_, target) => {
    target.setHeader("set-cookie", "a=1");
    const headers = new Headers({ "set-cookie": "b=2", etag: '"1"' });
    headers.append("set-cookie", "c=3");
    void sendResponse(target, new Response("made", { status: 201, headers }));
  });
  const response = await fetch(url);
  expect([response.status, await response.text()]).toEqual([201, "made"]);
  expect(response.headers.get("etag")).toBe('"1"');
  expect(response.headers.getSetCookie()).toEqual(["a=1", "b=2", "c=3"]);
});

it.for([
  ["max-age=60", "private, no-cache, no-transform", 200, "max-age=60, no-transform"],
  ["max-age=60", "private, no-cache, no-transform", 404, "private, no-cache, no-transform"],
  ["no-store", "private, no-cache, no-transform", 404, "no-store, no-transform"],
  ["no-store, no-transform", "private, no-cache, no-transform", 200, "no-store, no-transform"],
  ["no-store", "max-age=60", 200, "no-store"],
  ["public", "no-store, no-transform", 200, "no-store, no-transform"],
] as const)("combines the policies %j and %j of a %i", async ([earlier, own, status, sent]) => {
  const response = new Response(null, { status, headers: { "cache-control": own } });
  const url = await listen(
    (_, target) => void sendResponse(target.setHeader("Cache-Control", earlier), response),
  );
  expect((await fetch(url)).headers.get("cache-control")).toBe(sent);
});

it("sends the error response of a rejected promise", async () => {
  const error = Object.assign(new Error("Too large."), { code: "OCTOPII_TOO_LARGE" });
  const url = await listen((_, target) => void sendResponse(target, Promise.reject(error)));
  expect((await fetch(url)).status).toBe(413);
});

it("buffers one chunk for a paused client, and cancels the body when it leaves", async () => {
  const { counts, response } = createEndless();
  const served = Promise.withResolvers<[ServerResponse, Promise<void>]>();
  const url = await listen((_, target) => served.resolve([target, sendResponse(target, response)]));
  const [received] = (await once(get(url), "response")) as [IncomingMessage];
  const [target, sent] = await served.promise;
  let before = -1;
  await vi.waitUntil(() => {
    const isStalled = counts.pulls === before;
    before = counts.pulls;
    return isStalled;
  }, waitLimit);
  expect(target.writableLength).toBeLessThan(1.1 * 2 ** 20);
  received.destroy();
  await sent;
  expect(counts.cancels).toBe(1);
});

it.for(["HEAD", "gone", "answered"])("cancels the body unread: %s", async (situation) => {
  const { counts, response } = createEndless();
  const sent = Promise.withResolvers<void>();
  const url = await listen((_, target) => {
    if (situation === "gone") target.destroy();
    if (situation === "answered") target.end();
    sent.resolve(sendResponse(target, response));
  });
  await fetch(url, { method: situation === "HEAD" ? "HEAD" : "GET" }).catch(() => undefined);
  await sent.promise;
  expect(counts).toEqual({ pulls: 0, cancels: 1 });
});

it("closes the connection if the body fails", async () => {
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
  async function* fail() {
    yield Buffer.from("half");
    throw new Error("The disk is gone.");
  }
  const url = await listen(
    (_, target) => void sendResponse(target, new Response(ReadableStream.from(fail()))),
  );
  await expect(fetch(url).then((response) => response.text())).rejects.toThrow();
});

it("starts an event stream before its first event, and ends it with its client", async () => {
  const ended = Promise.withResolvers<void>();
  const results: AsyncIterator<unknown> = {
    next: () => new Promise(() => undefined),
    async return() {
      ended.resolve();
      return { done: true, value: undefined };
    },
  };
  const url = await listen((_, target) => void sendResponse(target, toEventStream(results)));
  const response = await fetch(url);
  expect(response.status).toBe(200);
  await response.body?.cancel();
  await ended.promise;
});
