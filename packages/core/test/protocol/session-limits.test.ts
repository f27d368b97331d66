import type { Scheduler } from "@octopii/interfaces";
import { expect, it } from "vitest";
import { decodeEnvelope } from "../../src/protocol/envelope.ts";
import { maxResults } from "../../src/protocol/pending-commands.ts";
import { RetryTimers } from "../../src/protocol/retry-timers.ts";
import { openSession } from "../../src/protocol/session.ts";
import type { ApplyResult } from "../../src/replication/apply-result.ts";
import { unwrapResult } from "../../src/replication/apply-result.ts";
import { maxResultBytes, SessionTable } from "../../src/replication/session-table.ts";
import { CoreError } from "../../src/types/errors.ts";

// Lost commands are retried after later commands have filled the result cache. Only the responses
// to the lost commands can free that space.
it.each([
  { what: "results", count: 2 * maxResults + 1, lost: 0, resultBytes: 1 },
  { what: "results", count: maxResults + 8, lost: 4, resultBytes: 1 },
  { what: "bytes", count: 5, lost: 2, resultBytes: maxResultBytes / 2 },
])(
  "completes more commands than the limit on cached $what allows, with $lost lost",
  async (load) => {
    const { count, lost, resultBytes } = load;
    const table = new SessionTable();
    let now = 0;
    let sent = 0;
    let applied = 0;
    const apply = (bytes: Uint8Array): ApplyResult => {
      const envelope = decodeEnvelope(bytes);
      if (envelope.kind !== "command") return { result: new TextEncoder().encode("7") };
      if (++sent <= lost)
        throw new CoreError("OCTOPII_UNAVAILABLE", "Connection lost.", { outcome: "unknown" });
      const outcome = table.apply(envelope, () => ({
        result: new Uint8Array(resultBytes).fill(++applied),
      }));
      return typeof outcome === "string" ? { sessionError: outcome } : outcome;
    };
    // The clock advances only when a timer fires.
    const scheduler: Pick<Scheduler, "setTimer"> = {
      setTimer(delayMs, callback) {
        const timer = setImmediate(() => {
          now += delayMs / Math.min(count, maxResults);
          callback();
        });
        return { cancel: () => clearImmediate(timer) };
      },
    };
    table.open(7);
    const session = await openSession(
      {
        clock: { now: () => now } as never,
        // No queued command reaches its deadline.
        scheduler: { setTimer: () => ({ cancel: () => undefined }) } as never,
        retryTimers: new RetryTimers(scheduler as Scheduler),
        requestTimeoutMs: 10_000,
        findCommandError: () => null,
        send: async (bytes) => unwrapResult(apply(bytes)),
        query: async (request) => request,
      },
      {},
    );
    const outcomes = await Promise.allSettled(
      Array.from({ length: count }, () => session.propose(new Uint8Array(1))),
    );
    expect(outcomes.filter(({ status }) => status === "rejected")).toEqual([]);
    expect(applied).toBe(count);
  },
);
