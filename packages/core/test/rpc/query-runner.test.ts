import type { RpcContext } from "@octopii/rpc";
import { expect, it } from "vitest";
import { QueryRunner } from "../../src/rpc/query-runner.ts";

it("spreads slow queries over turns, and drops those that were cancelled", async () => {
  let now = 0;
  const turns: (() => void)[] = [];
  const runner = new QueryRunner(
    { now: () => now } as never,
    { nextTurn: (callback: () => void) => turns.push(callback) } as never,
  );
  const ran: number[] = [];
  const results = Array.from({ length: 7 }, (_, i) => {
    const signal = i === 3 ? AbortSignal.abort() : new AbortController().signal;
    const context: Partial<RpcContext> = {
      signal,
      hasMemory: () => true,
      reserveMemory: () => undefined,
    };
    const query = (): Uint8Array => {
      now += 6;
      ran.push(i);
      return Uint8Array.of(i);
    };
    return Promise.resolve(runner.run(query, context as RpcContext)).then(
      String,
      () => "cancelled",
    );
  });
  const perTurn = [ran.splice(0)];
  for (const turn of turns) {
    turn();
    perTurn.push(ran.splice(0));
  }
  expect(perTurn).toEqual([[0, 1], [2, 4], [5, 6], []]);
  expect(await Promise.all(results)).toEqual(["0", "1", "2", "cancelled", "4", "5", "6"]);
});
