import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { CoreError, createClient, Rejection } from "../../src/index.ts";
import { decodeEnvelope } from "../../src/protocol/envelope.ts";
import { maxResults } from "../../src/protocol/pending-commands.ts";
import { RetryTimers } from "../../src/protocol/retry-timers.ts";
import { openSession } from "../../src/protocol/session.ts";
import { unwrapResult } from "../../src/replication/apply-result.ts";
import { SessionTable } from "../../src/replication/session-table.ts";
import { counter, counterClient } from "../support/counter.ts";
import { bytes } from "../support/nodes.ts";

const expectError = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => expect.fail("Expected the promise to reject."),
    (error: unknown) => error,
  );

describe("a command with an unknown outcome that is retried with `again`", () => {
  it.each([
    ["was applied", true],
    ["was not applied", false],
  ])("takes effect once if the first attempt %s", async (_what, isDelivered) => {
    const cluster = await startCluster(counter, { seed: 80 });
    const { world, leader } = cluster;
    const { transport, clock, scheduler, random } = world.process("client");
    const client = createClient(
      { addresses: members.map(({ address }) => address) },
      { transport, clock, scheduler, random },
    );
    const session = counterClient(await world.runUntilSettled(client.openSession()));
    expect(await world.runUntilSettled(session.add(1))).toBe(1);
    if (!isDelivered) world.network.isolate("client");
    const { lastIndex } = leader().status();
    const lost = expectError(session.add(10, { timeoutMs: 800 }));
    if (isDelivered) await world.runUntil(() => leader().status().lastIndex > lastIndex);
    world.network.isolate("client");
    const again = await world.runUntilSettled(lost);
    expect(again).toMatchObject({ outcome: isDelivered ? "unknown" : expect.anything() });
    world.network.heal();
    // Other commands proceed in the meantime, even in the same session.
    const later = await world.runUntilSettled(session.add(100));
    const response = await world.runUntilSettled(session.add(10, { again }));
    expect(response).toBe(isDelivered ? 11 : later + 10);
    expect(await world.runUntilSettled(counterClient(leader()).value())).toBe(111);
    await world.runUntilSettled(client.close());
  });
});

/** Opens a session directly on `table`, over a link that can lose commands and responses. */
async function openTestSession(table: SessionTable) {
  const link = { losesCommands: false, losesResponses: false, applied: 0, resultBytes: 1 };
  let now = 0;
  table.open(7);
  const send = async (data: Uint8Array): Promise<Uint8Array> => {
    const envelope = decodeEnvelope(data);
    if (envelope.kind !== "command") return bytes("7");
    const lost = new CoreError("OCTOPII_TIMEOUT", "Timed out.", { outcome: "unknown" });
    if (link.losesCommands) throw lost;
    const outcome = table.apply(envelope, () => ({
      result: new Uint8Array(link.resultBytes).fill(++link.applied),
    }));
    if (link.losesResponses) throw lost;
    return unwrapResult(typeof outcome === "string" ? { sessionError: outcome } : outcome);
  };
  const setTimer = (delayMs: number, callback: () => void) => {
    const timer = setImmediate(() => {
      now += delayMs;
      callback();
    });
    return { cancel: () => clearImmediate(timer) };
  };
  const dependencies = {
    clock: { now: () => now } as never,
    scheduler: { setTimer, nextTurn: setImmediate } as never,
    retryTimers: new RetryTimers({ setTimer } as never),
    requestTimeoutMs: 1_000,
  };
  const session = await openSession(
    {
      ...dependencies,
      findCommandError: () => null,
      send,
      query: async (request) => request,
    },
    {},
  );
  const proposeAndLoseResponse = async (command: string, again?: unknown): Promise<unknown> => {
    link.losesResponses = true;
    const error = await expectError(session.propose(bytes(command), { again, timeoutMs: 0 }));
    link.losesResponses = false;
    return error;
  };
  return { session, link, lose: proposeAndLoseResponse };
}

const resultEvicted = { code: "OCTOPII_CORE_SESSION_EXPIRED", outcome: "unknown" };

describe("retrying with `again`", () => {
  it("applies the command if the first attempt never arrived", async () => {
    const {
      session,
      link,
      lose: proposeAndLoseResponse,
    } = await openTestSession(new SessionTable());
    link.losesCommands = true;
    const again = await proposeAndLoseResponse("a");
    link.losesCommands = false;
    expect(await session.propose(bytes("b"))).toEqual(new Uint8Array([1]));
    expect(await session.propose(bytes("a"), { again })).toEqual(new Uint8Array([2]));
  });

  it("stays possible after an aborted retry", async () => {
    const { session, lose: proposeAndLoseResponse } = await openTestSession(new SessionTable());
    const again = await proposeAndLoseResponse("a");
    await expect(
      session.propose(bytes("a"), { again, signal: AbortSignal.abort() }),
    ).rejects.toThrow("aborted");
    expect(await session.propose(bytes("a"), { again })).toEqual(new Uint8Array([1]));
  });

  it("stays possible across failed retries until a response arrives", async () => {
    const {
      session,
      link,
      lose: proposeAndLoseResponse,
    } = await openTestSession(new SessionTable());
    const first = await proposeAndLoseResponse("a");
    const second = await proposeAndLoseResponse("a", first);
    expect(second).toMatchObject({ outcome: "unknown", details: { sequence: 1 } });
    expect(await session.propose(bytes("a"), { again: second })).toEqual(new Uint8Array([1]));
    expect(link.applied).toBe(1);
    expect(await expectError(session.propose(bytes("a"), { again: first }))).toMatchObject(
      resultEvicted,
    );
  });

  it("rejects an error from another command or session, and a concurrent retry", async () => {
    const one = await openTestSession(new SessionTable());
    const again = await one.lose("a");
    await expect(one.session.propose(bytes("b"), { again })).rejects.toThrow(TypeError);
    expect(
      await expectError(one.session.propose(bytes("a"), { again: new Error("other") })),
    ).toMatchObject(resultEvicted);
    const foreign = new CoreError("OCTOPII_TIMEOUT", "", {
      outcome: "unknown",
      details: { session: 8, sequence: 1 },
    });
    expect(await expectError(one.session.propose(bytes("a"), { again: foreign }))).toMatchObject(
      resultEvicted,
    );
    const both = await Promise.allSettled(
      [1, 2].map(() => one.session.propose(bytes("a"), { again })),
    );
    expect(both).toMatchObject([
      { status: "fulfilled" },
      { status: "rejected", reason: resultEvicted },
    ]);
    expect(one.link.applied).toBe(1);
  });

  it("sends a new command if the first attempt certainly failed", async () => {
    const { session, link } = await openTestSession(new SessionTable());
    const again = new CoreError("OCTOPII_UNAVAILABLE", "No leader.");
    expect(await session.propose(bytes("a"), { again })).toEqual(new Uint8Array([1]));
    expect(link.applied).toBe(1);
  });

  it("rethrows a Rejection without resending the command", async () => {
    const { session, link } = await openTestSession(new SessionTable());
    const rejected = new Rejection("Not enough money.");
    expect(await expectError(session.propose(bytes("a"), { again: rejected }))).toBe(rejected);
    expect(link.applied).toBe(0);
  });

  it("evicts the oldest command after 4,096 later ones, without blocking the session", async () => {
    const {
      session,
      link,
      lose: proposeAndLoseResponse,
    } = await openTestSession(new SessionTable());
    const oldest = await proposeAndLoseResponse("a");
    await session.propose(bytes("c"));
    const second = await proposeAndLoseResponse("b");
    for (let i = 0; i < maxResults - 2; i++) await session.propose(bytes("c"));
    expect(await expectError(session.propose(bytes("a"), { again: oldest }))).toMatchObject(
      resultEvicted,
    );
    expect(await session.propose(bytes("b"), { again: second })).toEqual(new Uint8Array([3]));
    await proposeAndLoseResponse("d");
    for (let i = 0; i < 2 * maxResults; i++) await session.propose(bytes("e"));
    expect(link.applied).toBe(2 + 3 * maxResults);
  });

  it("reports that the oldest command was applied if its large result was dropped", async () => {
    const {
      session,
      link,
      lose: proposeAndLoseResponse,
    } = await openTestSession(new SessionTable());
    link.resultBytes = 9 * 1024 * 1024;
    const oldest = await proposeAndLoseResponse("a");
    const second = await proposeAndLoseResponse("b");
    link.resultBytes = 1;
    expect(await session.propose(bytes("c"))).toEqual(new Uint8Array([3]));
    expect(await expectError(session.propose(bytes("a"), { again: oldest }))).toMatchObject({
      ...resultEvicted,
      details: { limit: "result" },
    });
    expect((await session.propose(bytes("b"), { again: second })).length).toBe(9 * 1024 * 1024);
  });
});
