import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { createClient, type StateMachine } from "../src/index.js";
import { members, start } from "./support/cluster.js";

beforeAll(() => prepareWalrus());

const maxEntryBytes = 100_000;
/** Begins as what the node itself puts around commands. */
const enveloped = new Uint8Array(maxEntryBytes);
enveloped.set([0x00, 0x8c, 0x7e, 0x53]);

/** Answers a single byte with too much. */
const verbose = (): StateMachine => ({
  apply: (command) => new Uint8Array(command.length === 1 ? 300_000 : 1),
  query: () => new Uint8Array(300_000),
});

async function open(seed: number) {
  // The least that may wait is one command: what surrounds it must not make it too much.
  const cluster = await start(seed, verbose, { maxEntryBytes, maxUncommittedBytes: maxEntryBytes });
  const { transport, clock, scheduler, random } = cluster.world.process("client");
  const client = createClient(
    { addresses: members.map(({ address }) => address), maxEntryBytes },
    { transport, clock, scheduler, random },
  );
  const settled = (promise: Promise<unknown>): Promise<unknown> =>
    cluster.world.runUntilSettled(promise.catch((error: unknown) => error));
  return { ...cluster, client, settled };
}

describe("what is as large as maxEntryBytes allows", () => {
  it("is taken from nodes and clients, plainly and in sessions", async () => {
    const { world, leader, follower, client, settled } = await open(90);
    for (const target of [leader(), follower(), client]) {
      const session = await world.runUntilSettled(target.openSession());
      for (const command of [new Uint8Array(maxEntryBytes), enveloped]) {
        expect(await settled(target.propose(command))).toEqual(new Uint8Array(1));
        expect(await settled(session.propose(command))).toEqual(new Uint8Array(1));
      }
      const tooLarge = await settled(session.propose(new Uint8Array(maxEntryBytes + 1)));
      expect(tooLarge).toMatchObject({
        code: "OCTOPII_CORE_TOO_LARGE",
        message: expect.stringContaining(`${maxEntryBytes + 1} bytes`),
      });
    }
    await world.runUntilSettled(client.close());
  });
});

describe("an answer too large for a client", () => {
  it("is told as what it is, at once, and nothing is sent again", async () => {
    const { world, leader, client, settled } = await open(91);
    const session = await world.runUntilSettled(client.openSession());
    const before = leader().status().lastIndex;
    const applied = {
      code: "OCTOPII_CORE_RESPONSE_TOO_LARGE",
      outcome: "unknown",
      message: expect.stringMatching(/applied.*300000 bytes/),
    };
    expect(await settled(client.propose(new Uint8Array(1)))).toMatchObject(applied);
    const error = await settled(session.propose(new Uint8Array(1)));
    expect(error).toMatchObject(applied);
    expect(await settled(session.propose(new Uint8Array(1), { again: error }))).toMatchObject({
      code: "OCTOPII_CORE_RESULT_EVICTED",
    });
    expect(leader().status().lastIndex).toBe(before + 2);
    for (const consistency of ["linearizable", "stale"] as const) {
      const asked = await settled(client.query(new Uint8Array(1), { consistency }));
      expect(asked).toMatchObject({ code: "OCTOPII_CORE_RESPONSE_TOO_LARGE", outcome: "failed" });
    }
    await world.runUntilSettled(client.close());
  });
});
