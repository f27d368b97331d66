/**
 * RPC calls and transfers that share one connection on real transports. These are ports of
 * Octopii's mixed and chaos tests, with at least the same load.
 */

import {
  createAuthority,
  type IssuedCertificate,
  identifyForCluster,
  issueNodeCertificate,
} from "@octopii/certificates";
import type { Connection, Transport } from "@octopii/interfaces";
import { createRpc, type Rpc } from "@octopii/rpc";
import { createShippingLane, type ShippingLane } from "@octopii/shipping-lane";
import { createQuicTransport } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";
import { afterEach, beforeAll, describe, expect, it } from "vitest";
import { bytesMethod } from "../support/bytes-method.ts";

const cluster = "mixed";
const create = { quic: createQuicTransport, tcp: createTcpTransport };
type Kind = keyof typeof create;

let authority: IssuedCertificate;
beforeAll(async () => {
  authority = await createAuthority({ cluster });
});
const closers: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

interface Side {
  readonly transport: Transport;
  readonly rpc: Rpc;
  readonly lane: ShippingLane;
}

async function createSide(kind: Kind, nodeId: number): Promise<Side> {
  const own = await issueNodeCertificate(authority, { cluster, nodeId, name: `node-${nodeId}` });
  const credentials = { ...own, authorities: authority.certificate };
  const transport = create[kind]({ credentials, identify: identifyForCluster({ cluster }) });
  const [rpc, lane] = [createRpc(), createShippingLane()];
  closers.push(
    () => transport.close(),
    () => rpc.close({ timeoutMs: 0 }),
    () => lane.close(),
  );
  return { transport, rpc, lane };
}

interface Pair {
  readonly server: Side;
  readonly client: Side;
  readonly accepted: Connection[];
  connect(): Promise<Connection>;
}

async function createPair(kind: Kind): Promise<Pair> {
  const [server, client] = [await createSide(kind, 1), await createSide(kind, 2)];
  const accepted: Connection[] = [];
  const onConnection = (connection: Connection): void => {
    accepted.push(connection);
    connection.onStream = (stream) => {
      if (!server.lane.acceptStream(stream, connection))
        server.rpc.acceptStream(stream, connection);
    };
  };
  const { address } = await server.transport.listen({ address: "127.0.0.1:0", onConnection });
  server.rpc.router.handle(bytesMethod("echo"), (payload) => payload.slice());
  server.lane.onOffer = async (offer) => {
    await offer.toMemory();
  };
  return { server, client, accepted, connect: () => client.transport.connect(address) };
}

const median = (values: readonly number[]): number =>
  [...values].sort((a, b) => a - b)[values.length >> 1] ?? Number.NaN;

describe.each(["quic", "tcp"] as const)("over %s", (kind) => {
  it("serves calls during a 10 MiB transfer on the same connection", {
    timeout: 60_000,
  }, async () => {
    const { client, connect } = await createPair(kind);
    const connection = await connect();
    const caller = client.rpc.client(connection);
    const payload = new Uint8Array(64);
    const measure = async (shouldContinue: (calls: number) => boolean): Promise<number[]> => {
      const durations: number[] = [];
      while (shouldContinue(durations.length)) {
        const start = performance.now();
        await caller.call(bytesMethod("echo"), payload);
        durations.push(performance.now() - start);
      }
      return durations;
    };
    await measure((calls) => calls < 50);
    const content = new Uint8Array(10 * 1024 * 1024).fill(7);
    let isDone = false;
    const started = performance.now();
    const sending = client.lane.sendBytes(connection, content, { name: "bulk" }).finally(() => {
      isDone = true;
    });
    const durationsDuringTransfer = await measure(() => !isDone);
    await sending;
    const took = performance.now() - started;
    // Calls did not queue behind the transfer: many completed during it, and the median call took a
    // fraction of its duration.
    expect(durationsDuringTransfer.length).toBeGreaterThan(10);
    expect(median(durationsDuringTransfer)).toBeLessThan(took / 10);
  });

  it("completes transfers beside 8 callers despite dropped connections and handler errors", {
    timeout: 60_000,
  }, async () => {
    const { server, client, connect, accepted } = await createPair(kind);
    let handled = 0;
    server.rpc.router.handle(bytesMethod("flaky"), (payload) => {
      handled += 1;
      if (handled % 7 === 0) throw new Error("injected handler failure");
      return payload.slice();
    });
    let connection = await connect();
    let caller = client.rpc.client(connection);
    let reconnecting: Promise<void> | null = null;
    const reconnect = (): Promise<void> => {
      reconnecting ??= (async () => {
        connection = await connect();
        caller = client.rpc.client(connection);
        reconnecting = null;
      })();
      return reconnecting;
    };
    let calls = 0;
    let good = 0;
    const call = async (name: number): Promise<void> => {
      for (let i = 0; i < 30; i++) {
        calls += 1;
        // Every twentieth call closes the shared connection right after the request is sent.
        const drop = calls % 20 === 0;
        const used = caller;
        const payload = new Uint8Array([name, i]);
        const response = used.call(bytesMethod("flaky"), payload, { timeoutMs: 2_000 });
        if (drop) accepted.at(-1)?.close(5, "dropped");
        try {
          expect(await response).toEqual(payload);
          good += 1;
        } catch {
          if (used === caller && (drop || calls % 20 < 8)) await reconnect();
        }
      }
    };
    const content = new Uint8Array(128 * 1024).fill(3);
    let shipped = 0;
    const ship = async (): Promise<void> => {
      for (let tries = 0; shipped < 6 && tries < 200; tries++) {
        try {
          await client.lane.sendBytes(connection, content, { name: "parcel" });
          shipped += 1;
        } catch {
          await reconnect();
        }
      }
    };
    await Promise.all([...Array.from({ length: 8 }, (_, name) => call(name)), ship()]);
    expect(calls).toBe(240);
    expect(good).toBeGreaterThanOrEqual(50);
    expect(shipped).toBe(6);
    expect(server.lane.stats().receiving).toBe(0);
  });
});
