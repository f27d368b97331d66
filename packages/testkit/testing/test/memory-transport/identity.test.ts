import type { Connection, Identification, PeerIdentity } from "@octopii/interfaces";
import { describe, expect, test } from "vitest";
import { createManualTime, createMemoryNetwork, createMemoryTransport } from "../../src/index.ts";

const alice: PeerIdentity = { name: "alice", cluster: "c", nodeId: 1 };
const bob: PeerIdentity = { name: "bob", cluster: "c", nodeId: 2 };
const rejectAll = (): Identification => ({ accepted: false, reason: "Unknown peer." });

/** Runs enough microtasks and turns for all pending work to finish. */
async function settle(time: ReturnType<typeof createManualTime>): Promise<void> {
  for (let round = 0; round < 20; round += 1) {
    time.advance(0);
    await Promise.resolve();
  }
}

async function attempt(identifyAlice?: () => Identification, identifyBob?: () => Identification) {
  const time = createManualTime();
  const network = createMemoryNetwork(time.scheduler, time.clock);
  const accepted: Connection[] = [];
  const server = createMemoryTransport(network, {
    host: "a",
    identity: alice,
    ...(identifyAlice ? { identify: identifyAlice } : {}),
  });
  const client = createMemoryTransport(network, {
    host: "b",
    identity: bob,
    ...(identifyBob ? { identify: identifyBob } : {}),
  });
  await server.listen({ address: "a:1", onConnection: (connection) => accepted.push(connection) });
  const outcome = client.connect("a:1").then(
    (connection) => connection.peer,
    (error: unknown) => error,
  );
  await settle(time);
  return { outcome: await outcome, accepted, time, server, client };
}

describe("identities", () => {
  test("reports the configured identity of each peer", async () => {
    const { outcome, accepted } = await attempt();
    expect(outcome).toEqual(alice);
    expect(accepted.map(({ peer }) => peer)).toEqual([bob]);
  });

  test("reports the reason when the server rejects the client", async () => {
    const { outcome, accepted } = await attempt(rejectAll);
    expect(outcome).toMatchObject({
      code: "OCTOPII_TRANSPORT_PEER_REJECTED",
      message: expect.stringContaining("Unknown peer."),
      details: { rejection: { by: "remote", reason: expect.stringContaining("Unknown peer") } },
    });
    expect(accepted).toEqual([]);
  });

  test("does not call onConnection when the client rejects the server", async () => {
    const { outcome, accepted, time } = await attempt(undefined, rejectAll);
    expect(outcome).toMatchObject({
      code: "OCTOPII_TRANSPORT_PEER_REJECTED",
      details: { rejection: { by: "local" } },
    });
    await settle(time);
    expect(accepted).toEqual([]);
  });

  test("treats an exception from identify as a rejection", async () => {
    const { outcome } = await attempt(() => {
      throw new Error("a bug in the hook");
    });
    expect(outcome).toMatchObject({
      code: "OCTOPII_TRANSPORT_PEER_REJECTED",
      message: expect.stringContaining("a bug in the hook"),
    });
  });

  test("leaves no timers after the transports close", async () => {
    const { server, client, time } = await attempt();
    await client.close();
    await settle(time);
    await server.close();
    await settle(time);
    expect(time.pending).toBe(0);
  });
});

test("reports all invalid limits together", () => {
  const network = createMemoryNetwork(createManualTime().scheduler);
  expect(() =>
    createMemoryTransport(network, {
      identity: alice,
      maxStreams: 0,
      sendBufferBytes: -1,
      idleTimeoutMs: Number.NaN,
    }),
  ).toThrow(/idleTimeoutMs.*sendBufferBytes.*maxStreams/);
});
