import { createSimulation } from "@octopii/testing";
import { expect, it, vi } from "vitest";
import { CoreError, defineStateMachine, Rejection } from "../../src/index.ts";
import {
  decodeEnvelope,
  decodeWithdrawal,
  type SessionCommand,
} from "../../src/protocol/envelope.ts";
import { maxResults } from "../../src/protocol/pending-commands.ts";
import { RetryTimers } from "../../src/protocol/retry-timers.ts";
import { ClientSession } from "../../src/protocol/session.ts";
import type { SessionCallOptions } from "../../src/protocol/session-call.ts";
import { unwrapResult } from "../../src/replication/apply-result.ts";
import { SessionTable } from "../../src/replication/session-table.ts";
import { bytes, text } from "../support/nodes.ts";

const lost = new CoreError("OCTOPII_UNAVAILABLE", "Connection lost.", { outcome: "unknown" });
const refused = new CoreError("OCTOPII_UNAVAILABLE", "Needs newer code.");
const timeout = new CoreError("OCTOPII_TIMEOUT", "Timed out.", { outcome: "unknown" });

/** Creates an unopened session on a table. Each attempt takes 5 ms, and echoes its command. */
function createSession() {
  const world = createSimulation({ seed: 1 });
  const { clock, scheduler } = world.process("client");
  const retryTimers = new RetryTimers(scheduler);
  const table = new SessionTable();
  const applied: unknown[] = [];
  /** Each function may replace one response with an error. */
  const faults: (() => Error)[] = [];
  let lastId = 0;
  let lastArrival: Promise<unknown> | undefined;
  const apply = (envelope: SessionCommand): Uint8Array => {
    if (text(envelope.command) === "refused") throw refused;
    const outcome = table.apply(envelope, () => {
      applied.push(text(envelope.command));
      return { result: envelope.command };
    });
    const fault = faults.shift();
    if (fault !== undefined) throw fault();
    return unwrapResult(typeof outcome === "string" ? { sessionError: outcome } : outcome);
  };
  const session = new ClientSession({
    clock,
    scheduler,
    retryTimers,
    requestTimeoutMs: 1_000,
    findCommandError: () => null,
    query: async (request) => request,
    async send(data, { timeoutMs }, stateMachine) {
      const arrived = retryTimers.sleep(Math.min(5, timeoutMs), undefined);
      if (timeoutMs < 5) throw await arrived.then(() => timeout);
      // Timers that are due together fire in any order, and no leader is here to hold a command.
      lastArrival = Promise.all([lastArrival, arrived]);
      await lastArrival;
      if (decodeWithdrawal(data) !== null) return bytes("");
      if (stateMachine === "other") throw new CoreError("OCTOPII_STATE_MACHINE_MISMATCH", "Other.");
      const envelope = decodeEnvelope(data);
      return envelope.kind === "command" ? apply(envelope) : bytes(String(table.open(++lastId)));
    },
  });
  const propose = (command: string, options?: SessionCallOptions): Promise<unknown> =>
    session.propose(bytes(command), options).then(text, (error: unknown) => error);
  const burst = (length: number, command: string, options?: SessionCallOptions) =>
    Promise.all(Array.from({ length }, () => propose(command, options)));
  const run = <T>(promise: Promise<T>) => world.runUntilSettled(promise);
  return { session, table, applied, faults, propose, burst, run };
}

it("keeps the error of an await using block when the session cannot be closed", async () => {
  const { session, propose, run } = createSession();
  await run(propose("a"));
  const close = vi.spyOn(session, "close").mockRejectedValue(lost);
  const block = async () => {
    await using _held = session;
    throw refused;
  };
  await expect(block()).rejects.toBe(refused);
  expect(close).toHaveBeenCalledOnce();
});

it("opens one session for a burst, and one more after it has expired", async () => {
  const { table, applied, burst, run } = createSession();
  for (const total of [1_100, 2_200]) {
    expect(new Set(await run(burst(1_100, "a", { retry: false })))).toEqual(new Set(["a"]));
    expect([table.size, applied.length]).toEqual([1, total]);
    table.clear();
  }
});

it.each([
  [{ timeoutMs: 1 }, "OCTOPII_TIMEOUT"],
  [{ stateMachine: "other" }, "OCTOPII_STATE_MACHINE_MISMATCH"],
])("fails only the first call if %o keeps the session from opening", async (options, code) => {
  const { propose, run } = createSession();
  const calls = Promise.all([propose("a", options), propose("b")]);
  expect(await run(calls)).toMatchObject([{ code, outcome: "failed" }, "b"]);
});

it("opens the session for a patient call among impatient ones", async () => {
  const { propose, run } = createSession();
  const hurry = async (): Promise<void> => {
    for (let call = 0; call < 400; call++) await propose("a", { timeoutMs: 3 });
  };
  expect(await run(Promise.all([hurry(), propose("b")]))).toEqual([undefined, "b"]);
});

it("opens the session for the other calls if the first one aborts", async () => {
  const { applied, propose, run } = createSession();
  const controller = new AbortController();
  const calls = Promise.all([propose("a", { signal: controller.signal }), propose("b")]);
  controller.abort("enough");
  expect(await run(calls)).toEqual(["enough", "b"]);
  expect(applied).toEqual(["b"]);
});

it("resends a command after a lost connection, but not after a timeout", async () => {
  const { applied, faults, propose, run } = createSession();
  faults.push(() => lost);
  expect(await run(propose("a"))).toBe("a");
  faults.push(() => timeout);
  expect(await run(propose("b"))).toMatchObject({ code: "OCTOPII_TIMEOUT", outcome: "unknown" });
  expect(applied).toEqual(["a", "b"]);
});

it("never sends a command that may have run in another session", async () => {
  const { table, applied, faults, propose, run } = createSession();
  const expired = { code: "OCTOPII_CORE_SESSION_EXPIRED", outcome: "unknown" };
  faults.push(() => {
    table.clear();
    return lost;
  });
  const again = await run(propose("a"));
  expect(again).toMatchObject(expired);
  expect(await run(propose("b"))).toBe("b");
  expect(await run(propose("a", { again }))).toMatchObject(expired);
  expect(applied).toEqual(["a", "b"]);
});

it("keeps the sequence of a command that is refused after it may have run", async () => {
  const { applied, faults, propose, run } = createSession();
  faults.push(
    () => lost,
    () => new CoreError("OCTOPII_NO_SPACE", "Full."),
  );
  const again = await run(propose("a"));
  expect(again).toMatchObject({ code: "OCTOPII_NO_SPACE", outcome: "unknown" });
  expect(await run(propose("b"))).toBe("b");
  expect(await run(propose("a", { again }))).toBe("a");
  expect(applied).toEqual(["a", "b"]);
});

it("keeps later commands behind one that is being refused, until its deadline", async () => {
  const { applied, propose, burst, run } = createSession();
  const waiting = propose("refused", { timeoutMs: 200 });
  const later = burst(10, "a");
  expect(await run(waiting)).toMatchObject({ outcome: "failed" });
  expect(applied).toEqual([]);
  expect(new Set(await run(later))).toEqual(new Set(["a"]));
});

it("keeps a command retryable through thousands of refusals", async () => {
  const { faults, propose, burst, run } = createSession();
  faults.push(() => timeout);
  const again = await run(propose("a"));
  await run(burst(300, "refused"));
  await run(burst(maxResults, "refused", { retry: false }));
  expect(await run(propose("a", { again }))).toBe("a");
});

it("gives testClient() the options of a node's client", async () => {
  const client = defineStateMachine({
    name: "counter",
    state: { count: 0 },
    commands: { add: (state) => ++state.count },
    queries: {},
  }).testClient();
  const rejection = new Rejection("No.");
  await expect(client.add(undefined, { again: rejection })).rejects.toBe(rejection);
  await expect(client.add(undefined, { again: lost })).rejects.toMatchObject({
    outcome: "unknown",
  });
  await expect(client.add(undefined, { signal: AbortSignal.abort("stop") })).rejects.toBe("stop");
  await expect(client.add(undefined, { timeoutMs: -1 })).rejects.toThrow(RangeError);
  expect(await client.add(undefined, { again: refused, timeoutMs: 10 })).toBe(1);
});
