import { setImmediate } from "node:timers/promises";
import type { Connection } from "@octopii/interfaces";
import type { CallOptions, RpcClient } from "@octopii/rpc";
import { createManualTime } from "@octopii/testing";
import { expect, it } from "vitest";
import { type BulkConnection, CallRoute } from "../../src/protocol/call-route.ts";
import { barrierMethod } from "../../src/protocol/methods.ts";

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

/** Creates a route whose TCP is down, and sends a call that fills its window and never returns. */
async function startFull() {
  const time = createManualTime();
  const stats = () => ({ bytesSent: 0, bytesReceived: 0 });
  const [shared, tcp] = [{ stats }, { stats }] as [Connection, Connection];
  const sent: string[] = [];
  const bulk = {
    select: (): Connection | null => null,
    connect: () => Promise.resolve(),
    createWindow: (_onRoom: unknown, confirm: () => void) => ({
      isFull: false,
      recordSent() {
        this.isFull = true;
        confirm();
      },
    }),
  };
  const getClient = (connection: Connection) => {
    const call = ({ name }: { name: string }) => {
      sent.push(`${name} on ${connection === tcp ? "TCP" : "QUIC"}`);
      return name === "save" ? new Promise(() => undefined) : Promise.resolve();
    };
    return { connection, isIdle: false, call } as unknown as RpcClient;
  };
  const route = new CallRoute(shared, bulk as unknown as BulkConnection, { ...time, getClient });
  const save = (request: Uint8Array) =>
    route.call({ ...barrierMethod, name: "save" }, request, { timeoutMs: 100 });
  void save(new Uint8Array(100_000));
  await setImmediate();
  sent.length = 0;
  return { time, sent, save, restoreTcp: () => Object.assign(bulk, { select: () => tcp }) };
}

it("moves to TCP without a barrier if a confirmation has followed the last call", async () => {
  const { sent, save, restoreTcp } = await startFull();
  restoreTcp();
  void save(new Uint8Array(1));
  await setImmediate();
  expect(sent).toEqual(["save on TCP"]);
});

it.each([
  [64, 2 ** 20],
  // Sixteen small calls pass the window.
  [4_096 + 16, 1],
])("accepts %i calls of %i bytes for a full window, until they expire", async (count, bytes) => {
  const { time, save } = await startFull();
  const request = new Uint8Array(bytes);
  const errors: unknown[] = [];
  const call = () => void save(request).catch((error: unknown) => errors.push(error));
  for (let calls = 0; calls <= count; calls++) call();
  time.advance(100);
  call();
  await setImmediate();
  expect(errors).toMatchObject([{ status: "RESOURCE_EXHAUSTED", outcome: "failed" }]);
});
