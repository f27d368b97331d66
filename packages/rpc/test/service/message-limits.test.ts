import { describe, expect, it } from "vitest";
import {
  cborCodec,
  createServiceClient,
  defineService,
  type RpcOptions,
  registerService,
  serverStream,
  unary,
} from "../../src/index.ts";
import type { ServiceOptions } from "../../src/service/register-service.ts";
import { createHarness } from "../support/harness.ts";
import { read } from "../support/streaming.ts";

const anyValue = {
  "~standard": { version: 1, vendor: "test", validate: (value: unknown) => ({ value }) },
} as const;
const service = defineService("app", {
  put: unary<unknown, null>(),
  get: unary<null, unknown>(),
  getChecked: unary({ request: anyValue, response: anyValue }),
  getTyped: unary({ request: cborCodec<null>(), response: cborCodec<unknown>() }),
  getFew: unary({ request: cborCodec<null>(), response: cborCodec<unknown>({ maxItems: 2 }) }),
  putEach: serverStream<unknown, null>(),
  getEach: serverStream<null, unknown>(),
});

/** Sends `value` in each kind of message, and returns "ok" or the caller's error for each. */
async function send(
  value: unknown,
  limits: { readonly server?: RpcOptions; readonly caller?: RpcOptions },
  options: ServiceOptions = {},
): Promise<Record<string, string>> {
  const results: Record<string, string> = {};
  const get = () => value;
  const handlers = {
    put: () => null,
    get,
    getChecked: get,
    getTyped: get,
    getFew: get,
    async *putEach() {
      yield null;
    },
    async *getEach() {
      yield value;
    },
  };
  for (const key of Object.keys(handlers) as (keyof typeof handlers)[]) {
    const { server, client, time } = createHarness(limits);
    registerService(server.router, service, handlers, options);
    const method = createServiceClient(client, service, options)[key];
    const call = method((key.startsWith("put") ? value : null) as null);
    const reading = read(call instanceof Promise ? yieldResult(call) : call);
    await time.settle();
    results[key] = reading.end === "done" ? "ok" : String(reading.end);
  }
  return results;
}

async function* yieldResult(call: Promise<unknown>): AsyncIterable<unknown> {
  yield await call;
}

const nest = (depth: number): unknown => (depth === 0 ? 1 : [nest(depth - 1)]);

describe.each<[keyof RpcOptions, number, unknown]>([
  ["maxItems", 10, Array(20).fill(0)],
  ["maxDepth", 3, nest(5)],
  ["maxFrameBytes", 32_768, "x".repeat(40_000)],
])("a message above %s", (name, limit, value) => {
  it.each(["server", "caller"])("fails with the option's name if the %s refuses", async (side) => {
    const { getFew, ...results } = await send(value, { [side]: { [name]: limit } });
    expect(Object.entries(results).filter(([, result]) => !result.includes(name))).toEqual([]);
  });
});

it.each<[keyof RpcOptions, number, unknown]>([
  ["maxItems", 10, Array(20).fill(0)],
  ["maxDepth", 3, nest(5)],
  ["maxFrameBytes", 32_768, "x".repeat(40_000)],
])("fails a response above %s with RESOURCE_EXHAUSTED", async (name, limit, value) => {
  const { server, client, time } = createHarness({ server: { [name]: limit } });
  const single = defineService("app", { get: unary<null, unknown>() });
  registerService(server.router, single, { get: () => value });
  const error = createServiceClient(client, single)
    .get(null)
    .catch((thrown) => thrown);
  await time.settle();
  expect(await error).toMatchObject({ status: "RESOURCE_EXHAUSTED", outcome: "unknown" });
});

describe.each<[string, NonNullable<ServiceOptions["limits"]>, unknown]>([
  ["maxItems", { maxItems: 300_000 }, Array(250_001).fill(0)],
  ["maxDepth", { maxDepth: 100 }, nest(80)],
])("a raised %s", (_name, limits, value) => {
  it.each([
    ["endpoints", () => send(value, { server: limits, caller: limits })],
    ["service", () => send(value, {}, { limits })],
  ])("of the %s applies, except to a codec with its own limit", async (_where, run) => {
    const { getFew, ...results } = await run();
    expect(new Set(Object.values(results))).toEqual(new Set(["ok"]));
    expect(getFew).toContain("maxItems is 2");
  });
});

it("reads an oversized response only up to maxFrameBytes", async () => {
  let reads = 0;
  const row = {
    get picture() {
      reads++;
      return "x".repeat(20_000);
    },
  };
  const limits = { maxFrameBytes: 32_768 };
  const results = await send(Array(1_000).fill(row), { server: limits, caller: limits });
  for (const key of ["get", "getChecked", "getTyped", "getEach"])
    expect(results[key]).toContain("too large (maxFrameBytes is 32768)");
  // Each of those four stops at its second row. The two requests are encoded in full.
  expect(reads).toBe(4 * 2 + 2 * 1_000);
});
