import { writeU32 } from "@octopii/common";
import { raftProtocol } from "@octopii/raft-server/internal";
import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import {
  createClient,
  keyValueClient,
  keyValueStore,
  type Node,
  type StateMachine,
} from "../../src/index.ts";
import { createIdentity, createJoiningNode, createRecordingLogger } from "../support/nodes.ts";

const maxEntryBytes = 100_000;
/** A command that starts with the envelope's magic bytes, so it has to be escaped. */
const enveloped = new Uint8Array(maxEntryBytes);
enveloped.set([0x00, 0x8c, 0x7e, 0x53]);

/** Returns an oversized result for a one-byte command and for every query. */
const verbose = (): StateMachine => ({
  apply: (command) => new Uint8Array(command.length === 1 ? 300_000 : 1),
  query: () => new Uint8Array(300_000),
});

async function open(seed: number) {
  // Use the smallest allowed queue. One command must fit even with the envelope overhead.
  const cluster = await startCluster(verbose, {
    seed,
    options: { maxEntryBytes, tuning: { maxUncommittedBytes: maxEntryBytes } },
  });
  const { transport, clock, scheduler, random } = cluster.world.process("client");
  const client = createClient(
    { addresses: members.map(({ address }) => address), maxEntryBytes },
    { transport, clock, scheduler, random },
  );
  const settled = (promise: Promise<unknown>): Promise<unknown> =>
    cluster.world.runUntilSettled(promise.catch((error: unknown) => error));
  return { ...cluster, client, settled };
}

describe("a command of exactly maxEntryBytes", () => {
  it("is accepted from nodes and clients, with and without a session", async () => {
    const { world, leader, follower, client, settled } = await open(90);
    for (const target of [leader(), follower(), client]) {
      const session = await world.runUntilSettled(target.openSession());
      for (const command of [new Uint8Array(maxEntryBytes), enveloped]) {
        expect(await settled(target.propose(command))).toEqual(new Uint8Array(1));
        expect(await settled(session.propose(command))).toEqual(new Uint8Array(1));
      }
      const tooLarge = await settled(session.propose(new Uint8Array(maxEntryBytes + 1)));
      expect(tooLarge).toMatchObject({
        code: "OCTOPII_TOO_LARGE",
        message: expect.stringContaining(`${maxEntryBytes + 1} bytes`),
      });
    }
    await world.runUntilSettled(client.close());
  });
});

describe("a response that is too large for a client", () => {
  it("fails immediately with RESPONSE_TOO_LARGE and is not retried", async () => {
    const { world, leader, client, settled } = await open(91);
    const session = await world.runUntilSettled(client.openSession());
    const before = leader().status().lastIndex;
    const applied = {
      code: "OCTOPII_TOO_LARGE",
      outcome: "unknown",
      message: expect.stringMatching(/applied.*300000 bytes/),
    };
    expect(await settled(client.propose(new Uint8Array(1)))).toMatchObject(applied);
    const error = await settled(session.propose(new Uint8Array(1)));
    expect(error).toMatchObject(applied);
    expect(await settled(session.propose(new Uint8Array(1), { again: error }))).toMatchObject({
      code: "OCTOPII_CORE_SESSION_EXPIRED",
    });
    // Two commands, and the opening of the client's own session.
    expect(leader().status().lastIndex).toBe(before + 3);
    for (const consistency of ["linearizable", "stale"] as const) {
      const queryError = await settled(client.query(new Uint8Array(1), { consistency }));
      expect(queryError).toMatchObject({
        code: "OCTOPII_TOO_LARGE",
        outcome: "failed",
      });
    }
    await world.runUntilSettled(client.close());
  });
});

describe("a member with smaller limits than the leader's", () => {
  it.each([
    ["many small entries", 100, 2_000],
    ["an entry above its maxEntryBytes", 1, 200_000],
  ])("catches up on %s", async (_, count, valueBytes) => {
    const cluster = await startCluster(keyValueStore, { seed: 92 });
    const { world, leader } = cluster;
    const { put } = keyValueClient(leader());
    const value = new Uint8Array(valueBytes);
    await world.runUntilSettled(
      Promise.all(Array.from({ length: count }, (_, i) => put(`k${i}`, value))),
    );
    const small = { maxEntryBytes: 4_096, tuning: { maxAppendBytes: 500 } };
    const { node } = createJoiningNode(cluster, 4, small);
    await world.runUntilSettled(leader().addLearner(4, "n4:7000"));
    const started = node.start();
    await world.runFor(2_000);
    expect(node.status().appliedIndex).toBe(leader().status().lastIndex);
    await world.runUntilSettled(started);
  });

  it("logs the remedy once if an entry cannot fit in its log", async () => {
    const errors: unknown[] = [];
    const error = (fields: unknown): void => void errors.push(fields);
    const logger = { ...createRecordingLogger().logger, error };
    const { world, nodes } = await startCluster(verbose, { seed: 93, dependencies: { logger } });
    const { transport } = world.process("peer", createIdentity(2));
    const connection = await world.runUntilSettled(transport.connect("n1:7000"));
    const prefix = new Uint8Array(4);
    writeU32(prefix, 0, 64 * 1024 * 1024 + 1);
    for (let attempt = 0; attempt < 2; attempt++) {
      connection.openStream(raftProtocol, { unidirectional: true }).write(prefix);
      await world.runFor(50);
    }
    expect(errors).toMatchObject([
      { bytes: 64 * 1024 * 1024 + 1, remedy: expect.stringContaining("maxEntryBytes") },
    ]);
    await world.runUntilSettled((nodes[0] as Node).propose(new Uint8Array(2)));
  });
});
