import { describe, expect, it } from "vitest";
import {
  createRpc,
  createServiceClient,
  type Interceptor,
  registerService,
} from "../../src/index.ts";
import { startServers } from "../support/servers.ts";
import { collect, numberHandlers, numbers } from "./fixture.ts";

describe.each(["channel", "connection"])("on a %s with a default timeout of 1 s", (kind) => {
  /** The interceptor waits before and after `next()`. Only `double(1)` gets a response. */
  async function start(beforeMs: number, afterMs = 0) {
    const limits = { defaultTimeoutMs: 1_000 };
    const { world, channel, routers, settle } = await startServers({
      ...limits,
      addresses: ["a:1"],
    });
    const { clock, scheduler, transport } = world.process("client");
    const never = new Promise<number>(() => undefined);
    registerService(routers.a, numbers, {
      ...numberHandlers,
      double: (value) => (value === 1 ? 2 : never),
      async *count(end) {
        yield end === 1 ? 1 : await never;
      },
    });
    const sleep = (ms: number) => new Promise<void>((resolve) => scheduler.setTimer(ms, resolve));
    const wait: Interceptor = async (_call, next) => {
      await sleep(beforeMs);
      try {
        await next();
      } finally {
        await sleep(afterMs);
      }
    };
    const connection = await world.runUntilSettled(transport.connect("a:1"));
    const target =
      kind === "channel" ? channel : createRpc({ clock, scheduler }, limits).client(connection);
    const client = createServiceClient(target, numbers, { interceptors: [wait] });
    const expectTimeout = async (call: Promise<unknown>, ms: number, outcome: string) => {
      const startedAt = world.now();
      expect(await settle(call)).toMatchObject({ status: "DEADLINE_EXCEEDED", outcome });
      expect(world.now() - startedAt).toBeCloseTo(ms, -1);
    };
    return { channel, client, settle, expectTimeout };
  }

  it.each([
    ["before next()", 60_000, 0, 1, "failed"],
    ["and a slow handler", 400, 0, 0, "unknown"],
    ["after the response", 0, 60_000, 1, "unknown"],
    ["after an error", 0, 60_000, 0, "unknown"],
  ])("one timeout covers an interceptor %s", async (_, beforeMs, afterMs, request, outcome) => {
    const { channel, client, expectTimeout } = await start(beforeMs, afterMs);
    await expectTimeout(client.double(request), 1_000, outcome);
    await expectTimeout(client.double(request, { timeoutMs: 500 }), 500, outcome);
    await expectTimeout(collect(client.count(request, { timeoutMs: 500 })), 500, outcome);
    if (kind === "channel" && outcome === "failed") expect(channel.stats().callsRejected).toBe(3);
  });

  it("a stream has no default timeout", async () => {
    const { client, settle } = await start(5_000, 5_000);
    expect(await settle(collect(client.count(1)))).toEqual([1]);
  });
});

it("close() ends the calls that are still in an interceptor when it stops waiting", async () => {
  const { channel, settle } = await startServers();
  const stuck: Interceptor = () => new Promise(() => undefined);
  const client = createServiceClient(channel, numbers, { interceptors: [stuck] });
  const calls = Promise.allSettled([client.double(1), collect(client.count(1))]);
  await settle(channel.close({ timeoutMs: 100 }));
  const cancelled = { reason: { status: "CANCELLED", outcome: "failed" } };
  expect(await settle(calls)).toMatchObject([cancelled, cancelled]);
});
