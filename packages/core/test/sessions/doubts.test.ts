import { prepareWalrus } from "@octopii/walrus";
import { beforeAll, describe, expect, it } from "vitest";
import { CoreError, counter, counterClient, createClient, Rejection } from "../../src/index.js";
import { decodeEnvelope } from "../../src/protocol/envelope.js";
import { RetryTimers } from "../../src/protocol/retry-timers.js";
import { openSession } from "../../src/protocol/session.js";
import { unwrapResult } from "../../src/replication/apply-result.js";
import { maxResults, SessionTable } from "../../src/replication/session-table.js";
import { bytes, members, start } from "../support/cluster.js";

beforeAll(() => prepareWalrus());

const errorOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => expect.fail("It succeeded."),
    (error: unknown) => error,
  );

describe("a command in doubt, sent again as the same one,", () => {
  it.each([
    ["was applied", 0.5],
    ["was not applied", 0],
  ])("counts once if it %s", async (_what, sentForMs) => {
    const cluster = await start(80, counter);
    const { world, leader } = cluster;
    const { transport, clock, scheduler, random } = world.process("client");
    const client = createClient(
      { addresses: members.map(({ address }) => address) },
      { transport, clock, scheduler, random },
    );
    const session = counterClient(await world.runUntilSettled(client.openSession()));
    expect(await world.runUntilSettled(session.add(1))).toBe(1);
    if (sentForMs === 0) world.network.isolate("client");
    const lost = errorOf(session.add(10, { timeoutMs: 800 }));
    await world.runFor(sentForMs);
    world.network.isolate("client");
    const again = await world.runUntilSettled(lost);
    expect(again).toMatchObject({ outcome: sentForMs === 0 ? expect.anything() : "unknown" });
    world.network.heal();
    // Others go on meanwhile, in the same session too.
    const later = await world.runUntilSettled(session.add(100));
    const answer = await world.runUntilSettled(session.add(10, { again }));
    expect(answer).toBe(sentForMs === 0 ? later + 10 : 11);
    expect(await world.runUntilSettled(counterClient(leader()).value())).toBe(111);
    await world.runUntilSettled(client.close());
  });
});

/** A session with a cluster of one table, whose answers can be lost. */
async function sessionWith(table: SessionTable) {
  const link = { losesCommands: false, losesAnswers: false, applied: 0, resultBytes: 1 };
  let now = 0;
  table.open(7);
  const send = async (data: Uint8Array): Promise<Uint8Array> => {
    const envelope = decodeEnvelope(data);
    if (envelope.kind !== "command") return bytes("7");
    const lost = new CoreError("OCTOPII_CORE_TIMEOUT", "No answer.", { outcome: "unknown" });
    if (link.losesCommands) throw lost;
    const outcome = table.apply(envelope, () => ({
      result: new Uint8Array(link.resultBytes).fill(++link.applied),
    }));
    if (link.losesAnswers) throw lost;
    return unwrapResult(typeof outcome === "string" ? { sessionError: outcome } : outcome);
  };
  const setTimer = (delayMs: number, callback: () => void) => {
    const timer = setImmediate(() => {
      now += delayMs;
      callback();
    });
    return { cancel: () => clearImmediate(timer) };
  };
  const ports = {
    clock: { now: () => now } as never,
    retryTimers: new RetryTimers({ setTimer } as never),
    requestTimeoutMs: 1_000,
  };
  const session = await openSession(
    { ...ports, validateCommand: () => null, send, query: async (request) => request },
    {},
  );
  const lose = async (command: string, again?: unknown): Promise<unknown> => {
    link.losesAnswers = true;
    const error = await errorOf(session.propose(bytes(command), { again, timeoutMs: 0 }));
    link.losesAnswers = false;
    return error;
  };
  return { session, link, lose };
}

const notRepeatable = { code: "OCTOPII_CORE_RESULT_EVICTED", outcome: "unknown" };

describe("a session's doubts", () => {
  it("may be about a command that never came: then it is applied when it is sent again", async () => {
    const { session, link, lose } = await sessionWith(new SessionTable());
    link.losesCommands = true;
    const again = await lose("a");
    link.losesCommands = false;
    expect(await session.propose(bytes("b"))).toEqual(new Uint8Array([1]));
    expect(await session.propose(bytes("a"), { again })).toEqual(new Uint8Array([2]));
  });

  it("outlast a repetition that is aborted", async () => {
    const { session, lose } = await sessionWith(new SessionTable());
    const again = await lose("a");
    await expect(
      session.propose(bytes("a"), { again, signal: AbortSignal.abort() }),
    ).rejects.toThrow("aborted");
    expect(await session.propose(bytes("a"), { again })).toEqual(new Uint8Array([1]));
  });

  it("last through any number of repetitions, and end with the answer", async () => {
    const { session, link, lose } = await sessionWith(new SessionTable());
    const first = await lose("a");
    const second = await lose("a", first);
    expect(second).toMatchObject({ outcome: "unknown", details: { session: 7, sequence: 1 } });
    expect(await session.propose(bytes("a"), { again: second })).toEqual(new Uint8Array([1]));
    expect(link.applied).toBe(1);
    expect(await errorOf(session.propose(bytes("a"), { again: first }))).toMatchObject(
      notRepeatable,
    );
  });

  it("are not taken for another command's, nor another session's", async () => {
    const one = await sessionWith(new SessionTable());
    const again = await one.lose("a");
    await expect(one.session.propose(bytes("b"), { again })).rejects.toThrow(TypeError);
    expect(
      await errorOf(one.session.propose(bytes("a"), { again: new Error("other") })),
    ).toMatchObject(notRepeatable);
    const foreign = new CoreError("OCTOPII_CORE_TIMEOUT", "", {
      outcome: "unknown",
      details: { session: 8, sequence: 1 },
    });
    expect(await errorOf(one.session.propose(bytes("a"), { again: foreign }))).toMatchObject(
      notRepeatable,
    );
    const both = await Promise.allSettled(
      [1, 2].map(() => one.session.propose(bytes("a"), { again })),
    );
    expect(both).toMatchObject([
      { status: "fulfilled" },
      { status: "rejected", reason: notRepeatable },
    ]);
    expect(one.link.applied).toBe(1);
  });

  it("are none where the command certainly did not happen: it is sent as a new one", async () => {
    const { session, link } = await sessionWith(new SessionTable());
    const again = new CoreError("OCTOPII_CORE_UNAVAILABLE", "No leader.");
    expect(await session.propose(bytes("a"), { again })).toEqual(new Uint8Array([1]));
    expect(link.applied).toBe(1);
  });

  it("are none where the state machine refused the command: that was the answer, and is given again", async () => {
    const { session, link } = await sessionWith(new SessionTable());
    const refused = new Rejection("Not enough money.");
    expect(await errorOf(session.propose(bytes("a"), { again: refused }))).toBe(refused);
    expect(link.applied).toBe(0);
  });

  it("are given up after 128 more commands, the oldest first, and keep nobody from working", async () => {
    const { session, link, lose } = await sessionWith(new SessionTable());
    const oldest = await lose("a");
    const second = await lose("b");
    for (let i = 0; i < 127; i++) await session.propose(bytes("c"));
    expect(await errorOf(session.propose(bytes("a"), { again: oldest }))).toMatchObject(
      notRepeatable,
    );
    expect(await session.propose(bytes("b"), { again: second })).toEqual(new Uint8Array([2]));
    await lose("d");
    for (let i = 0; i < 2 * maxResults; i++) await session.propose(bytes("e"));
    expect(link.applied).toBe(130 + 2 * maxResults);
  });

  it("are given up sooner where the cluster keeps no more results for them", async () => {
    const { session, link, lose } = await sessionWith(new SessionTable());
    link.resultBytes = 9 * 1024 * 1024;
    const oldest = await lose("a");
    const second = await lose("b");
    link.resultBytes = 1;
    expect(await session.propose(bytes("c"))).toEqual(new Uint8Array([3]));
    expect(await errorOf(session.propose(bytes("a"), { again: oldest }))).toMatchObject(
      notRepeatable,
    );
    expect((await session.propose(bytes("b"), { again: second })).length).toBe(9 * 1024 * 1024);
  });
});

it("a large command is given time to arrive before it is sent again, and so is what waits behind others", async () => {
  const given: number[] = [];
  const waiting: (() => void)[] = [];
  const send = async (
    data: Uint8Array,
    { timeoutMs = 0 }: { readonly timeoutMs?: number },
  ): Promise<Uint8Array> => {
    if (decodeEnvelope(data).kind !== "command") return bytes("7");
    given.push(Math.round(timeoutMs / 1_000));
    await new Promise<void>((resolve) => waiting.push(resolve));
    return bytes("done");
  };
  const ports = {
    clock: { now: () => 0 } as never,
    retryTimers: new RetryTimers({} as never),
    requestTimeoutMs: 60_000,
  };
  const session = await openSession(
    { ...ports, validateCommand: () => null, send, query: async (request) => request },
    {},
  );
  const sent = [0, 5_000_000, 5_000_000, 60_000_000].map((length) =>
    session.propose(new Uint8Array(length)),
  );
  // One second for each, one for a million bytes under way, and never more than there is.
  expect(given).toEqual([1, 6, 11, 60]);
  for (const answer of waiting) answer();
  await Promise.all(sent);
  const last = session.propose(new Uint8Array(0));
  waiting.at(-1)?.();
  await last;
  expect(given.at(-1)).toBe(1);
});
