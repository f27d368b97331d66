import type { Connection, ConnectionClose, Logger, Transport } from "@octopii/interfaces";
import { createManualTime, createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { PeerLink } from "../../src/network/peers/peer-link.ts";
import {
  createEmptyKnownPeers,
  drainMicrotasks,
  encodeHandshakeBytes,
  ScriptedConnection,
} from "../support/scripted-connection.ts";

const noop = (): void => undefined;
const logger = {
  trace: noop,
  debug: noop,
  info: noop,
  warn: noop,
  error: noop,
} as Logger;

/** Creates a link whose dials succeed or fail under the control of the test. */
function createHarness(seed = 1) {
  const time = createManualTime();
  const dials: {
    readonly at: number;
    fail(code?: string): Promise<void>;
    succeed(): Promise<(close: ConnectionClose) => Promise<void>>;
  }[] = [];
  const connect = (): Promise<Connection> =>
    new Promise((resolve, reject) => {
      dials.push({
        at: time.clock.now(),
        fail: async (code = "ETIMEDOUT") => {
          reject(new Error("connect failed", { cause: Object.assign(new Error(code), { code }) }));
          await drainMicrotasks();
        },
        succeed: async () => {
          const connection = new ScriptedConnection(
            { name: "node-2", cluster: null, nodeId: 2 },
            encodeHandshakeBytes("accept", 9, 0),
          );
          resolve(connection);
          await drainMicrotasks();
          return async (how) => {
            connection.disconnect(how);
            await drainMicrotasks();
          };
        },
      });
    });
  const dependencies = {
    ...time,
    transport: { connect } as unknown as Transport,
    random: createRandom(seed),
    logger,
  };
  const observer = {
    admit: () => true,
    findOtherAddress: () => undefined,
    dialed: noop,
    disconnected: noop,
    isAddressOf: () => false,
  };
  const link = new PeerLink(
    2,
    { id: 1, incarnation: 7, knownPeers: createEmptyKnownPeers() },
    { ...dependencies, backoff: { minMs: 100, maxMs: 2_000 } },
    observer,
  );
  link.moveTo("10.0.0.2:7001");
  return { time, dials, link };
}

/** Fails `count` dials in a row and returns the delay before each retry. */
async function measureBackoff(seed: number, count: number): Promise<number[]> {
  const { time, dials, link } = createHarness(seed);
  const waited: number[] = [];
  for (let i = 0; i < count; i++) {
    link.dial();
    await dials.at(-1)?.fail();
    const failedAt = time.clock.now();
    while (dials.length === i + 1 && time.clock.now() < failedAt + 10_000) {
      time.advance(1);
      link.dial();
    }
    waited.push(time.clock.now() - failedAt);
  }
  return waited;
}

describe("PeerLink dialing", () => {
  it("dials again at once if the peer's closing listener resets the dial", async () => {
    const { dials, link } = createHarness();
    link.dial();
    await dials[0]?.fail("ECONNRESET");
    await dials[1]?.fail("ECONNRESET");
    expect(dials).toHaveLength(2);
  });

  it("shares one dial and its connection between concurrent callers", async () => {
    const { dials, link } = createHarness();
    for (let i = 0; i < 10; i++) expect(link.connection).toBeNull();
    expect(dials).toHaveLength(1);
    await dials[0]?.succeed();
    expect(link.connection).not.toBeNull();
    expect(link.connection).toBe(link.connection);
    expect(dials).toHaveLength(1);
  });

  it("backs off exponentially with jitter, up to the maximum delay", async () => {
    const waited = await measureBackoff(1, 10);
    for (const [i, pause] of waited.entries()) {
      const delay = Math.min(2_000, 100 * 2 ** i);
      expect(pause).toBeGreaterThanOrEqual(delay / 2);
      expect(pause).toBeLessThanOrEqual(delay + 1);
    }
    expect(await measureBackoff(2, 10)).not.toEqual(waited);
  });

  it("redials immediately only after losing a long-lived connection", async () => {
    const gone: ConnectionClose = { by: "timeout", code: 0, reason: "" };
    const { time, dials, link } = createHarness();
    link.dial();
    const loseFirst = await dials[0]?.succeed();
    time.advance(200);
    await loseFirst?.(gone);
    expect(dials).toHaveLength(2);
    const loseSecond = await dials[1]?.succeed();
    await loseSecond?.(gone);
    link.dial();
    expect(dials).toHaveLength(2);
    time.advance(100);
    link.dial();
    expect(dials).toHaveLength(3);
  });
});
