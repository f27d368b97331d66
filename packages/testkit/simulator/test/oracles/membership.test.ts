import { describe, expect, it } from "vitest";
import { createConfiguration, entry, Group } from "./group.ts";

/** Creates a group of three in which entry 3 has added node 4. */
function grown(): Group {
  const group = new Group([1, 2, 3], [1, 2, 3, 4]);
  group.run(3);
  for (const id of [1, 2]) group.configure(id, 3, createConfiguration([1, 2, 3, 4]));
  return group;
}

describe("RaftOracle: membership", () => {
  it("detects different configurations at one index", () => {
    const group = grown();
    group.append(3, entry(1, 1, "e1"), entry(2, 1, "e2"), entry(3, 1, "e3"));
    group.commit(3, 3);
    group.apply(3, entry(1, 1, "e1"), entry(2, 1, "e2"), entry(3, 1, "e3"));
    expect(() => group.configure(3, 3, createConfiguration([1, 2, 3]))).toThrow(/other nodes had/);
    expect(() => group.configure(3, 2, createConfiguration([1, 2, 3, 4]))).toThrow(
      /other nodes had/,
    );
    group.configure(3, 3, createConfiguration([1, 2, 3, 4]));
    expect(group.oracle.configurationChanges).toBe(1);
  });

  it("detects a change that takes effect before it is applied", () => {
    const group = new Group();
    group.run(2);
    group.append(1, entry(3, 1));
    expect(() => group.configure(1, 3, createConfiguration([1, 2]))).toThrow(
      /when it had applied 2/,
    );
  });

  it("detects transitions whose quorums may not overlap", () => {
    const group = new Group();
    group.run(3);
    expect(() => group.configure(1, 1, createConfiguration([1]))).toThrow(/more than one voter/);
    expect(() => group.configure(1, 1, createConfiguration([1, 4, 5], [1, 2]))).toThrow(
      /outgoing half/,
    );
    group.configure(1, 1, createConfiguration([1, 4, 5], [1, 2, 3]));
    expect(() => group.configure(1, 2, createConfiguration([1, 4, 6], [1, 2, 3]))).toThrow(
      /already joint/,
    );
    expect(() => group.configure(1, 2, createConfiguration([1, 4]))).toThrow(/incoming voters/);
    group.configure(1, 2, createConfiguration([1, 4, 5]));
  });

  it("requires both halves of a joint configuration for votes and commits", () => {
    const group = new Group([1, 2, 3], [1, 2, 3, 4, 5]);
    group.run(3);
    group.configure(1, 3, createConfiguration([1, 4, 5], [1, 2, 3]));
    for (const id of [1, 2]) group.append(id, entry(4, 1));
    expect(() => group.commit(1, 4)).toThrow(/a quorum never held/);
    const again = new Group([1, 2, 3], [1, 2, 3, 4, 5]);
    again.run(3);
    again.configure(1, 3, createConfiguration([1, 4, 5], [1, 2, 3]));
    expect(() => again.elect(1, 2, [2], 3, 1)).toThrow(/not a quorum/);
    again.vote(4, 2, 1, 3, 1);
    again.emit(1, { type: "role", role: "leader", term: 2, leaderId: 1 });
  });

  it("does not count learners", () => {
    const group = new Group([1, 2, 3], [1, 2, 3, 4]);
    const entries = group.run(3);
    group.configure(1, 3, createConfiguration([1, 2, 3], [], [4]));
    group.append(1, entry(4, 1));
    group.append(4, ...entries, entry(4, 1));
    expect(() => group.commit(1, 4)).toThrow(/a quorum never held/);
  });

  it("detects a campaign by a node with a committed but unapplied change", () => {
    const group = grown();
    group.append(3, entry(1, 1, "e1"), entry(2, 1, "e2"), entry(3, 1, "e3"));
    group.campaign(3, 2);
    group.commit(3, 3);
    expect(() => group.campaign(3, 3)).toThrow(/knows that the change at 3 is committed/);
    expect(() =>
      group.emit(3, { type: "campaign", kind: "timeout", ballot: "preVote", term: 2 }),
    ).toThrow(/campaigned with the configuration of index 0/);
  });

  it("reports the active configuration and its history", () => {
    const group = grown();
    expect(group.oracle.configuration).toEqual({
      index: 3,
      configuration: createConfiguration([1, 2, 3, 4]),
    });
    expect(group.oracle.configurationsSince(0).map(({ index }) => index)).toEqual([0, 3]);
    expect(group.oracle.configurationsSince(7).map(({ index }) => index)).toEqual([3]);
  });
});
