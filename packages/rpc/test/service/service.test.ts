import * as v from "valibot";
import { describe, expect, expectTypeOf, it, vi } from "vitest";
import { z } from "zod";
import {
  bidiStream,
  bytesCodec,
  cborCodec,
  clientStream,
  connect,
  createRouter,
  createServiceClient,
  defineService,
  registerService,
  type ServiceHandlers,
  serverStream,
  textCodec,
  unary,
} from "../../src/index.ts";
import { createHarness } from "../support/harness.ts";
import { collect, numberHandlers, numbers, start } from "./fixture.ts";

describe("a service", () => {
  it("serves all four kinds of method with inferred types", async () => {
    const { client } = await start(numbers, numberHandlers);
    expect(await client.double(21)).toBe(42);
    expect(await collect(client.count(3))).toEqual([1, 2, 3]);
    expect(await client.sum(client.count(4))).toBe(10);
    expect(await collect(client.negate([1, 2]))).toEqual([-1, -2]);
    expectTypeOf(client.double).parameter(0).toEqualTypeOf<number>();
    expectTypeOf(client.double).returns.toEqualTypeOf<Promise<number>>();
    expectTypeOf(client.count).returns.toEqualTypeOf<AsyncIterable<number> & AsyncDisposable>();
    expectTypeOf(client.sum).returns.toEqualTypeOf<Promise<number>>();
    expectTypeOf(client.negate)
      .parameter(0)
      .toEqualTypeOf<Iterable<number> | AsyncIterable<number>>();
    expectTypeOf(numberHandlers.sum).parameter(0).toEqualTypeOf<AsyncIterable<number>>();
  });

  it("closes a stream at the end of its await using block", async () => {
    const { client } = await start(numbers, numberHandlers);
    let iterator: AsyncIterator<number>;
    {
      await using stream = client.count(3);
      iterator = stream[Symbol.asyncIterator]();
      expect((await iterator.next()).value).toBe(1);
    }
    expect((await iterator.next()).done).toBe(true);
  });

  it("supports raw bytes, codecs, no request and class instances", async () => {
    const service = defineService("raw", {
      size: unary({ request: bytesCodec, response: textCodec }),
      next: unary<void, number>({ idempotent: true }),
    });
    class Handlers implements ServiceHandlers<typeof service> {
      #count = 0;
      size = (bytes: Uint8Array) => `${bytes.length} bytes`;
      next() {
        return ++this.#count;
      }
    }
    const { client } = await start(service, new Handlers());
    expect(await client.size(new Uint8Array(3))).toBe("3 bytes");
    expect(await client.next()).toBe(1);
    expectTypeOf(client.size).parameter(0).toEqualTypeOf<Uint8Array>();
  });

  it("types an omitted message as void", async () => {
    const service = defineService("bare", { ping: unary(), name: unary({ response: textCodec }) });
    const { client } = await start(service, { ping: () => undefined, name: () => "Ada" });
    expect(await client.ping()).toBeUndefined();
    expect(await client.name()).toBe("Ada");
    expectTypeOf(client.ping).returns.toEqualTypeOf<Promise<void>>();
  });

  it("ends the handler when the caller leaves the loop", async () => {
    const onEnd = vi.fn();
    async function* count() {
      try {
        for (;;) yield 1;
      } finally {
        onEnd();
      }
    }
    const { client } = await start(numbers, { ...numberHandlers, count });
    for await (const _ of client.count(1)) break;
    await vi.waitFor(() => expect(onEnd).toHaveBeenCalled(), { timeout: 20_000 });
  });

  it.each([
    [true, 2],
    [false, "OCTOPII_RPC_UNAVAILABLE"],
  ])("retries a call whose connection is lost if idempotent is %s", async (idempotent, result) => {
    let calls = 0;
    const service = defineService("retry", { run: unary<void, number>({ idempotent }) });
    const { client } = await start(service, {
      run: (_, { connection }) => {
        if (++calls === 1) connection.close(1, "crash");
        return calls;
      },
    });
    expect(await client.run(undefined, { timeoutMs: 20_000 }).catch((e) => e.code)).toBe(result);
  });

  it("rejects a peer that sends more messages than the method has", async () => {
    const { server, createTransport } = await start(numbers, numberHandlers);
    const other = defineService("numbers", {
      count: bidiStream<number, number>(),
      negate: clientStream<number, number>(),
    });
    const transport = createTransport("other");
    const client = await connect(other, { addresses: [server.address], transport });
    for (const requests of [[], [1, 2]]) {
      await expect(collect(client.count(requests))).rejects.toThrow("exactly one request");
      await expect(client.negate(requests)).rejects.toThrow("exactly one response");
    }
    await client.close();
  });

  it("runs on an existing router and connection", async () => {
    const { server, client, time } = createHarness();
    const service = defineService("app", { echo: unary<string, string>({ idempotent: true }) });
    registerService(server.router, service, { echo: (text) => text });
    const response = createServiceClient(client, service).echo("hello");
    await time.settle();
    expect(await response).toBe("hello");
  });

  it("responds without a promise if the schema and the handler are synchronous", () => {
    const router = createRouter();
    const service = defineService("app", { echo: unary({ request: z.string() }) });
    registerService(router, service, { echo: () => undefined });
    const response = router.find("app.echo")?.(cborCodec().encode("a"), null as never);
    expect(response).toBeInstanceOf(Uint8Array);
  });

  it("rejects invalid definitions and missing handlers", () => {
    expect(() => defineService("app", { close: unary() })).toThrow("reserved");
    expect(() => defineService("my app", {})).toThrow(RangeError);
    expect(() => defineService("app", { run: unary as never })).toThrow("methods.run must be");
    expect(() => unary({ request: "string" as never })).toThrow("a Standard Schema or a codec");
    expectTypeOf<Omit<typeof numberHandlers, "sum">>().not.toExtend<typeof numberHandlers>();
    expect(() => registerService(createRouter(), numbers, {} as never)).toThrow("handlers.double");
  });
});

const isShort = (name: string) => name.length < 5;
const isShortAsync = async (name: string) => isShort(name);
const toLength = (name: string) => name.length;

describe.each([
  ["zod", z.object({ name: z.string().refine(isShort, "long").transform(toLength) })],
  ["async zod", z.object({ name: z.string().refine(isShortAsync, "long").transform(toLength) })],
  [
    "valibot",
    v.object({ name: v.pipe(v.string(), v.check(isShort, "long"), v.transform(toLength)) }),
  ],
  [
    "async valibot",
    v.objectAsync({
      name: v.pipeAsync(v.string(), v.checkAsync(isShortAsync, "long"), v.transform(toLength)),
    }),
  ],
])("a schema of %s", (_, request) => {
  const response = cborCodec<number>();
  const service = defineService("names", {
    one: unary({ request, response }),
    watch: serverStream({ request, response }),
    many: bidiStream({ request, response }),
  });
  const handlers: ServiceHandlers<typeof service> = {
    one: ({ name }) => name,
    async *watch({ name }) {
      yield name;
    },
    async *many(requests) {
      for await (const { name } of requests) yield name;
    },
  };
  const [valid, invalid] = [{ name: "Ada" }, { name: "Margaret" }];
  const error = (outcome: string) => ({
    status: "INVALID_ARGUMENT",
    outcome,
    message: expect.stringContaining("name: long"),
    details: { issues: [{ path: "name", message: "long" }] },
  });

  it("takes the input type from the caller and gives the output type to the handler", async () => {
    const { client } = await start(service, handlers);
    expect(await client.one(valid)).toBe(3);
    expect(await collect(client.watch(valid))).toEqual([3]);
    expect(await collect(client.many([valid, valid]))).toEqual([3, 3]);
    expectTypeOf(client.one).parameter(0).toEqualTypeOf<{ name: string }>();
    expectTypeOf(handlers.one).parameter(0).toEqualTypeOf<{ name: number }>();
  });

  it("reports issues with outcome failed, unless the handler has started", async () => {
    const { client } = await start(service, handlers);
    await expect(client.one(invalid)).rejects.toMatchObject(error("failed"));
    await expect(collect(client.watch(invalid))).rejects.toMatchObject(error("failed"));
    await expect(collect(client.many([valid, invalid]))).rejects.toMatchObject(error("unknown"));
  });
});

describe("schemas", () => {
  it("bounds the issues of a hostile request", async () => {
    const request = z.record(z.string(), z.number());
    const { client } = await start(defineService("app", { put: unary({ request }) }), {
      put: () => undefined,
    });
    const keys = Array.from({ length: 100 }, (_, i) => [`${i}${"😀".repeat(1_000)}`, "text"]);
    const call = client.put(Object.fromEntries(keys));
    await expect(call).rejects.toHaveProperty("details.issues.length", 10);
  });

  it("validates responses, and returns the output of the schema", async () => {
    const service = defineService("app", {
      get: unary({ request: z.number(), response: z.number().max(9).transform(String) }),
    });
    const { client } = await start(service, { get: (value) => value });
    expect(await client.get(1)).toBe("1");
    expectTypeOf(client.get).returns.toEqualTypeOf<Promise<string>>();
    await expect(client.get(10)).rejects.toMatchObject({ status: "INTERNAL", outcome: "unknown" });
  });
});

it("gives a handler that catches an invalid request the later ones", async () => {
  const sum = clientStream({ request: z.number(), response: z.number() });
  const service = defineService("app", { sum });
  const { client } = await start(service, {
    async sum(requests) {
      const iterator = requests[Symbol.asyncIterator]();
      for (let total = 0; ;) {
        const step = await iterator.next().catch(() => ({ done: false, value: 0 }));
        if (step.done) return total;
        total += step.value;
      }
    },
  });
  expect(await client.sum([1, "bad" as never, 3, 4])).toBe(8);
});
