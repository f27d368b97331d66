import { once } from "node:events";
import { expect, it } from "vitest";
import { type Interceptor, type RpcContext, RpcError } from "../../src/index.js";
import { numberHandlers, numbers, start } from "./fixture.js";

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
