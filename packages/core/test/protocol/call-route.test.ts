import type { Connection } from "@octopii/interfaces";
import type { CallOptions, RpcClient } from "@octopii/rpc";
import { createManualTime } from "@octopii/testing";
import { expect, it } from "vitest";
import { type BulkConnection, CallRoute } from "../../src/protocol/call-route.js";
import { barrierMethod } from "../../src/protocol/methods.js";

it("expires a held call whose timer fires early, so that it overtakes no other", () => {
  const time = createManualTime();
  const pending = new Promise<never>(() => undefined);
  const connection = { stats: () => ({ bytesSent: 0, bytesReceived: 0 }) } as Connection;
  const dialing = {
    select: () => null,
    connect: () => pending,
    createWindow: () => ({ isFull: false, recordSent: () => undefined }),
  } as unknown as BulkConnection;
  const started: CallOptions[] = [];
  const call = (_method: unknown, _request: unknown, options: CallOptions) => {
    started.push(options);
    return pending;
  };
  const route = new CallRoute(connection, dialing, {
    // By this clock, a timer of 100 ms fires after 99 ms.
    clock: { ...time.clock, now: () => 0.99 * time.clock.now() },
    scheduler: time.scheduler,
    getClient: () => ({ connection, isIdle: true, call }) as unknown as RpcClient,
  });
  // The large request starts a dial, for which both calls wait.
  void route.call(barrierMethod, new Uint8Array(64 * 1024), { timeoutMs: 10_000 });
  void route.call(barrierMethod, new Uint8Array(1), { timeoutMs: 100 });
  time.advance(100);
  // The RPC client rejects a call without time left, and does not send it.
  expect(started).toEqual([{ timeoutMs: 0 }]);
});
