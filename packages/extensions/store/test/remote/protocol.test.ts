import { describe, expect, it } from "vitest";
import { type Call, maxBatchCalls } from "../../src/execution/requests/batch.ts";
import { encodeMessage } from "../../src/remote/rpc/batch-codec.ts";
import { commandMethod } from "../../src/remote/rpc/protocol.ts";

const { request, response } = commandMethod;
const header = ["a", 1, [[0, "put"]]];

describe("the batch format", () => {
  it("keeps the name, input, idempotency key and lease of each call", () => {
    const calls: Call[] = [
      ["put", Uint8Array.of(1, 2), "first"],
      ["put", 1.5],
      ["get", null],
      ["get", true, "second"],
      ["put", undefined],
      ["put", 2, undefined, ["job", 7]],
      ["put", false],
    ];
    const decoded = request.decode(request.encode({ id: "a", time: 1, calls }));
    const expected = calls.map(([name, input, key, lease]) => [name, input, key, lease]);
    expect(decoded.calls).toEqual(expected);
  });

  it.each([
    {
      time: 1,
      results: [7, [Uint8Array.of(1)] as const, Uint8Array.of(2), undefined],
      position: { revision: 2 ** 50, entries: 3 },
    },
    { time: 1, results: null, position: { revision: 0, entries: 0 } },
    Uint8Array.of(3),
  ])("keeps the reply %j", (reply) => {
    expect(response.decode(response.encode(reply))).toEqual(reply);
  });

  it.each([
    ["no calls", encodeMessage(header, [])],
    ["too many calls", encodeMessage(header, Array(maxBatchCalls + 1).fill(1))],
    ["a consistency level", encodeMessage([...header, 1, "shop", 0, "", "stale"], [1])],
    ["no name", encodeMessage(["a", 1, [[1, "put"]]], [1, 2])],
    ["an error as input", encodeMessage(header, [[Uint8Array.of(1)]])],
    ["a truncated input", encodeMessage(header, [Uint8Array.of(1, 2)]).slice(0, -1)],
    ["an unknown tag", Uint8Array.of(...encodeMessage(header, [1]), 7)],
  ])("rejects a request with %s", (_, message) => {
    expect(request.decode(encodeMessage(header, [1]))).toMatchObject({ id: "a" });
    expect(() => request.decode(message)).toThrow(/malformed|truncated/);
  });
});
