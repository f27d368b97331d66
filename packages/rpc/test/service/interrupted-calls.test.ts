import { once } from "node:events";
import { expect, it, vi } from "vitest";
import { type Interceptor, type RpcContext, RpcError } from "../../src/index.ts";
import { collect, numberHandlers, numbers, start } from "./fixture.ts";

it.each(["client", "server"])("ends an idle stream when a %s interceptor throws", async (side) => {
  const token = new AbortController();
  const expire: Interceptor = async (_call, next) => {
    await Promise.race([next(), once(token.signal, "abort")]);
    throw new RpcError("PERMISSION_DENIED", "The token has expired.");
  };
  let canceled: Promise<unknown> | undefined;
  async function* count(_end: number, { signal }: RpcContext) {
    canceled = once(signal, "abort");
    yield 1;
    await canceled;
  }
  const { client } = await start(numbers, { ...numberHandlers, count }, { [side]: [expire] });
  const responses = client.count(2)[Symbol.asyncIterator]();
  await responses.next();
  const pending = responses.next();
  token.abort();
  await expect(pending).rejects.toThrow("The token has expired");
  await canceled;
});

it("ends the wait for an interceptor at the timeout or the signal, and sends nothing", async () => {
  const token = new AbortController();
  const fetched = once(token.signal, "abort");
  const wait: Interceptor = (_call, next) => fetched.then(next);
  const double = vi.fn(numberHandlers.double);
  const { client } = await start(numbers, { ...numberHandlers, double }, { client: [wait] });
  const expired = { status: "DEADLINE_EXCEEDED", outcome: "failed" };
  await expect(client.double(1, { timeoutMs: 50 })).rejects.toMatchObject(expired);
  const caller = new AbortController();
  const responses = collect(client.count(1, { signal: caller.signal }));
  caller.abort(new Error("The user left."));
  await expect(responses).rejects.toThrow("The user left");
  token.abort();
  expect(await client.double(2)).toBe(4);
  expect(double).toHaveBeenCalledOnce();
});
