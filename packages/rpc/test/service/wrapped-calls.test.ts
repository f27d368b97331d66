import { EventEmitter, on, once } from "node:events";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineService, type Interceptor, RpcError, serverStream, unary } from "../../src/index.ts";
import { start } from "./fixture.ts";

const pass: Interceptor = (_call, next) => next();

describe("return() on an idle stream with a pending next()", () => {
  const plain = serverStream<void, number[]>();
  it.each([
    ["a client interceptor", plain, { client: [pass] }],
    ["a server interceptor", plain, { server: [pass] }],
    ["a response schema", serverStream({ response: z.array(z.number()) }) as never, {}],
  ])("returns the handler's iterator through %s", async (_name, watch, interceptors) => {
    const events = new EventEmitter();
    const handler = () => {
      const changes = on(events, "change");
      events.emit("change", 1);
      return changes;
    };
    const feed = defineService("feed", { watch });
    const { client } = await start(feed, { watch: handler }, interceptors);
    const changes = client.watch()[Symbol.asyncIterator]();
    expect(await changes.next()).toEqual({ done: false, value: [1] });
    const unsubscribed = once(events, "removeListener");
    const pending = changes.next();
    await changes.return?.();
    expect((await pending).done).toBe(true);
    await unsubscribed;
    expect(events.listenerCount("change")).toBe(0);
  });
});

it("does not report a handler as not run when an interceptor rejects its nested call", async () => {
  const orders = defineService("orders", { place: unary<void, void>() });
  const breaker: Interceptor = async () => {
    throw new RpcError("UNAVAILABLE", "The circuit is open.", { outcome: "failed" });
  };
  const inner = await start(orders, { place: () => undefined }, { client: [breaker] });
  const outer = await start(orders, { place: () => inner.client.place() });
  const status = "UNAVAILABLE";
  await expect(inner.client.place()).rejects.toMatchObject({ status, outcome: "failed" });
  await expect(outer.client.place()).rejects.toMatchObject({ status, outcome: "unknown" });
});
