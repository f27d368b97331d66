import { describe, expect, it } from "vitest";
import { RpcError } from "../../src/index.ts";
import { collect, numberHandlers, numbers, start } from "./fixture.ts";

describe("a second reader of a stream", () => {
  it("gets the error of the first", async () => {
    async function* count() {
      yield 1;
      throw new RpcError("NOT_FOUND", "No such number.");
    }
    const { client } = await start(numbers, { ...numberHandlers, count });
    const responses = client.count(2);
    await expect(collect(responses)).rejects.toThrow("No such number");
    await expect(collect(responses)).rejects.toThrow("No such number");
  });

  it("fails in a handler that has left its first loop", async () => {
    async function sum(values: AsyncIterable<number>) {
      for await (const _ of values) break;
      return (await collect(values)).length;
    }
    const { client } = await start(numbers, { ...numberHandlers, sum });
    await expect(client.sum([1, 2])).rejects.toMatchObject({ status: "INTERNAL" });
  });

  it("continues after next(), but fails after the end", async () => {
    const { client } = await start(numbers, numberHandlers);
    const responses = client.count(3);
    await responses[Symbol.asyncIterator]().next();
    expect(await collect(responses)).toEqual([2, 3]);
    await expect(client.sum(responses)).rejects.toThrow("was read to its end");
  });
});
