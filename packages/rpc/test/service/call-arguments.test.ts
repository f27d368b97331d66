import { once } from "node:events";
import { PassThrough, Readable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import {
  bidiStream,
  clientStream,
  defineService,
  type Interceptor,
  serverStream,
  unary,
} from "../../src/index.ts";
import { collect, numberHandlers, numbers, start } from "./fixture.ts";

const slow: Interceptor = (_call, next) => nextTurn().then(next);
const createIdle = (): PassThrough => {
  const stream = new PassThrough({ objectMode: true });
  stream.write(1);
  return stream;
};
const used = { code: "OCTOPII_INVALID_ARGUMENT", outcome: "failed" };

describe.each([
  ["without interceptors", []],
  ["behind asynchronous interceptors", [slow]],
])("a call %s", (_, interceptors) => {
  const both = { client: interceptors, server: interceptors };

  it("sends its metadata and its array of requests as they were", async () => {
    const service = defineService("app", {
      get: unary<void, unknown>(),
      list: clientStream<string, unknown>(),
    });
    const { client } = await start(
      service,
      {
        get: (_request, { metadata }) => metadata.user,
        list: async (all, { metadata }) => [metadata.user, ...(await collect(all))],
      },
      both,
    );
    const options = { metadata: { user: "ada" } };
    const batch = ["a", "b"];
    const calls = [client.get(undefined, options), client.list(batch, options)];
    options.metadata.user = "bob";
    batch.length = 0;
    expect(await Promise.all(calls)).toEqual(["ada", ["ada", "a", "b"]]);
  });

  it("sends the entries that a Map had at the call", async () => {
    const service = defineService("app", { list: clientStream<[string, number], unknown>() });
    const { client } = await start(service, { list: (all) => collect(all) }, both);
    const batch = new Map([["a", 1]]);
    const sent = client.list(batch);
    batch.clear();
    expect(await sent).toEqual([["a", 1]]);
  });

  it("omits undefined metadata, and refuses values that have no text", async () => {
    const service = defineService("app", { get: unary<void, unknown>() });
    const { client } = await start(service, { get: (_, { metadata }) => ({ ...metadata }) }, both);
    const send = (metadata: unknown) => client.get(undefined, { metadata: metadata as never });
    expect(await send({ a: undefined, b: 5 })).toStrictEqual({ b: "5" });
    for (const a of [null, Promise.resolve("x"), {}, "\ud800"])
      await expect(send({ a })).rejects.toMatchObject(used);
    for (const metadata of [new Map([["a", "x"]]), new Headers(), Promise.resolve({})])
      await expect(send(metadata)).rejects.toMatchObject(used);
  });

  it("refuses bytes, a string and a used source as its requests", async () => {
    const { client } = await start(numbers, numberHandlers, both);
    for (const requests of [Buffer.from([1, 2]), "12"])
      await expect(client.sum(requests as never)).rejects.toMatchObject(used);
    for (const requests of [[1, 2].values(), Readable.from([1, 2])]) {
      expect(await client.sum(requests)).toBe(3);
      await expect(client.sum(requests)).rejects.toMatchObject(used);
    }
    const reusable = new Set([1, 2]);
    expect([await client.sum(reusable), await client.sum(reusable)]).toEqual([3, 3]);
  });

  it("destroys the idle streams of both sides when the caller leaves its loop", async () => {
    const [requests, responses] = [createIdle(), createIdle()];
    const service = defineService("app", { talk: bidiStream({ response: z.number() }) });
    const { client } = await start(service, { talk: () => responses }, both);
    const closed = [once(requests, "close"), once(responses, "close")];
    for await (const _response of client.talk(requests)) break;
    await Promise.all(closed);
  });

  it("destroys its requests if it is returned unread, aborted or too late", async () => {
    const { client } = await start(numbers, numberHandlers, both);
    const [unread, aborted, late] = [createIdle(), createIdle(), createIdle()];
    await client.negate(unread)[Symbol.asyncIterator]().return?.();
    await expect(client.sum(aborted, { signal: AbortSignal.abort() })).rejects.toThrow(/aborted/);
    await client.close();
    await expect(collect(client.negate(late))).rejects.toMatchObject({ status: "CANCELLED" });
    expect([unread, aborted, late].map(({ destroyed }) => destroyed)).toEqual([true, true, true]);
  });

  it("destroys its requests if its options are invalid", async () => {
    const { client } = await start(numbers, numberHandlers, both);
    for (const options of [{ metadata: new Map() as never }, { timeoutMs: 3_600_000 }]) {
      const [summed, negated] = [createIdle(), createIdle()];
      const negate = async () => collect(client.negate(negated, options));
      await expect(client.sum(summed, options)).rejects.toThrow(/metadata|maxTimeoutMs/);
      await expect(negate()).rejects.toThrow(/metadata|maxTimeoutMs/);
      expect([summed.destroyed, negated.destroyed]).toEqual([true, true]);
    }
  });

  it("completes although close() follows before the client has connected", async () => {
    const { client } = await start(numbers, numberHandlers, both);
    const calls = Promise.all([client.double(2), client.sum([1, 2]), collect(client.count(2))]);
    const closed = client.close();
    await expect(client.double(1)).rejects.toMatchObject({ status: "CANCELLED" });
    await closed;
    expect(await calls).toEqual([4, 3, [1, 2]]);
  });
});

it.each<[string, Interceptor]>([
  ["throws", () => Promise.reject(new Error("No token"))],
  ["does not call next()", async () => undefined],
])("destroys the requests if an interceptor %s", async (_, interceptor) => {
  const { client } = await start(numbers, numberHandlers, { client: [interceptor] });
  const [summed, negated] = [createIdle(), createIdle()];
  await expect(client.sum(summed)).rejects.toThrow(/No token|next\(\)/);
  await expect(collect(client.negate(negated))).rejects.toThrow(/No token|next\(\)/);
  expect([summed.destroyed, negated.destroyed]).toEqual([true, true]);
});

it("repeats the error, not the call, if an interceptor calls next() again", async () => {
  const retry: Interceptor = (_call, next) => next().catch(next);
  const { client } = await start(numbers, numberHandlers, { client: [retry] });
  const requests = new PassThrough({ objectMode: true });
  const sum = client.sum(requests);
  requests.destroy(new Error("The disk failed"));
  await expect(sum).rejects.toThrow(/The disk failed/);
});

it("destroys the stream that a handler returns after its call was cancelled", async () => {
  const responses = createIdle();
  const started = Promise.withResolvers<void>();
  const service = defineService("app", { watch: serverStream<void, number>() });
  const watch = async (_: unknown, { signal }: { signal: AbortSignal }) => {
    started.resolve();
    await once(signal, "abort");
    await nextTurn();
    return responses;
  };
  const { client } = await start(service, { watch: watch as never });
  const iterator = client.watch()[Symbol.asyncIterator]();
  void iterator.next();
  await started.promise;
  await iterator.return?.();
  await once(responses, "close");
});
