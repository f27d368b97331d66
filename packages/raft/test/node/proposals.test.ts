import { describe, expect, it } from "vitest";
import type { Entry } from "../../src/index.ts";
import { proposalRejected } from "../../src/node/call-errors.ts";
import { Proposals } from "../../src/node/calls/proposals.ts";
import { Waiter } from "../../src/node/calls/waiter.ts";
import { catchError, Group, set } from "./group.ts";

describe("a proposal on a follower", () => {
  it("fails with NOT_LEADER and the leader's id, and is never applied", async () => {
    const group = await Group.open();
    const propose = () => group.waitFor(catchError(group.member(2).node.propose(set("a"))), 1);
    const rejection = { code: "OCTOPII_RAFT_NOT_LEADER", outcome: "failed" };
    expect(await propose()).toMatchObject({ ...rejection, details: { leaderId: 0 } });
    const leader = await group.elect(1);
    expect(await propose()).toMatchObject({ ...rejection, details: { leaderId: 1 } });
    await group.advance(50);
    expect(leader.machine.get("a")).toBeNull();
    await group.close();
  });
});

describe("appended proposals", () => {
  /** Appends one proposal at each `[index, term]`, and records how each settles. */
  function append(...positions: [index: number, term: number][]) {
    const proposals = new Proposals<string>();
    const outcomes = positions.map((): unknown => "pending");
    for (const [at, [firstIndex, term]] of positions.entries()) {
      const settle = (value: unknown): void => {
        outcomes[at] = (value as { outcome?: string }).outcome ?? value;
      };
      proposals.enqueue(set("a"), new Waiter<string>(100, undefined, settle, settle));
      proposals.submit();
      proposals.handleResult({ count: 1, firstIndex, term, rejection: null }, (rejection) =>
        proposalRejected(rejection, 0),
      );
    }
    const apply = (index: number, term: number): void => {
      const entry: Entry = { index, term, kind: "command", data: set("a") };
      proposals.applied([entry], [`result of ${index}`]);
    };
    return { proposals, outcomes, apply };
  }

  it("fails one whose index holds an entry of another term", () => {
    for (const term of [1, 3]) {
      const { outcomes, apply } = append([5, 2]);
      apply(5, term);
      expect(outcomes).toEqual(["failed"]);
    }
  });

  it("keeps them pending while earlier entries of earlier terms are applied", () => {
    const { proposals, outcomes, apply } = append([5, 2], [6, 2]);
    apply(4, 1);
    apply(5, 2);
    expect(outcomes).toEqual(["result of 5", "pending"]);
    apply(6, 2);
    expect(proposals.isEmpty).toBe(true);
  });

  it("resolves the right one when this node has used an index in two terms", () => {
    const later = append([5, 2], [6, 2], [5, 4]);
    later.apply(5, 4);
    expect(later.outcomes).toEqual(["failed", "failed", "result of 5"]);
    // Another leader may commit the entry that this node had overwritten (Raft, figure 8).
    const earlier = append([5, 2], [5, 4]);
    earlier.apply(5, 2);
    expect(earlier.outcomes).toEqual(["result of 5", "failed"]);
  });

  it("reports an unknown outcome for those that a snapshot covers", () => {
    const { proposals, outcomes, apply } = append([5, 2], [9, 2], [6, 4]);
    proposals.skippedTo(6);
    expect(outcomes).toEqual(["unknown", "pending", "unknown"]);
    apply(7, 4);
    expect(outcomes[1]).toBe("failed");
  });
});
