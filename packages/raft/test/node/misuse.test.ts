import { describe, expect, it } from "vitest";
import {
  createMemoryKeyValue,
  createMemoryLogStorage,
  createMemoryNetwork,
} from "../../src/conformance/index.js";
import {
  openRaftNode,
  type RaftNodeDependencies,
  type RaftNodeIdentity,
  resolveRaftNodeOptions,
} from "../../src/index.js";
import { Group, outcomeOf, set, votersOf } from "./group.js";

describe("what the types forbid", () => {
  it("a command that is no bytes is refused, and nothing is appended", async () => {
    const group = await Group.open({ voters: [1] });
    const { node } = await group.elect();
    const { lastIndex } = node.status();
    for (const value of [
      "text",
      [1, 2],
      new Uint16Array([258]),
      new ArrayBuffer(3),
      null,
      undefined,
    ]) {
      const error = await group.settled(outcomeOf(node.propose(value as unknown as Uint8Array)));
      expect(error).toBeInstanceOf(TypeError);
      expect(String(error)).toMatch(/A command must be a Uint8Array, not .*; encode it first\./);
    }
    expect(node.status().lastIndex).toBe(lastIndex);
    await group.close();
  });

  it("an identity or port that is not whole is refused before anything is read, and named", async () => {
    const configuration = votersOf(1);
    const whole = {
      storage: createMemoryLogStorage(),
      network: createMemoryNetwork().connect(1),
      stateMachine: createMemoryKeyValue(),
    };
    const open = (identity: object, ports: object): Promise<unknown> =>
      outcomeOf(openRaftNode(identity as RaftNodeIdentity, ports as RaftNodeDependencies<unknown>));
    for (const given of [{}, { configuration: null }, { configuration: { voters: [1] } }]) {
      expect(String(await open({ id: 1, ...given }, whole))).toMatch(
        /^TypeError: The node's configuration .* emptyConfiguration/,
      );
    }
    for (const name of ["storage", "network", "stateMachine"]) {
      const ports = { ...whole, [name]: undefined };
      expect(String(await open({ id: 1, configuration }, ports))).toMatch(
        `TypeError: The dependency ${name} is missing.`,
      );
    }
    const halfDone = { ...whole, snapshots: { list: () => [] } };
    expect(String(await open({ id: 1, configuration }, halfDone))).toMatch(
      "The dependency snapshots has no create, read, removeBelow.",
    );
  });

  it("a state machine whose apply gives no results stops the node, and is told what it must give", async () => {
    for (const results of [undefined, [], 7]) {
      const apply = (): never => results as never;
      const group = await Group.open({ voters: [1], ports: () => ({ stateMachine: { apply } }) });
      const { node } = await group.elect();
      await group.settled(outcomeOf(node.propose(set("a"))));
      expect(String(node.stoppedBy)).toMatch(
        /must return an array .* returned (undefined|0 results|7) for 1 commands/,
      );
      await group.close();
    }
  });

  it("a member that can be none is refused, and never said to have been added or taken out", async () => {
    const group = await Group.open({ voters: [1] });
    const { node } = await group.elect();
    // 0 is what `leaderId` says when nobody leads.
    for (const id of [0, -1, 1.5, Number.NaN, "2" as unknown as number]) {
      const calls: Promise<unknown>[] = [
        node.addLearner(id),
        node.addVoter(id),
        node.removeMember(id),
        node.replaceMember(1, id),
        node.transferLeadership(id),
      ];
      const outcomes = Promise.all(calls.map(outcomeOf));
      for (const outcome of await group.settled(outcomes))
        expect(String(outcome)).toBe(
          `RangeError: Invalid node id ${id}: ids are safe integers above 0.`,
        );
    }
    await group.close();
  });

  it("a deadline that never comes is refused, whatever is called", async () => {
    const group = await Group.open({ voters: [1] });
    const { node } = await group.elect();
    for (const timeoutMs of [
      Number.NaN,
      Number.POSITIVE_INFINITY,
      -1,
      "500" as unknown as number,
    ]) {
      const calls: Promise<unknown>[] = [
        node.propose(set("a"), { timeoutMs }),
        node.readIndex({ timeoutMs }),
        node.addLearner(9, { timeoutMs }),
        node.addVoter(9, { timeoutMs }),
        node.removeMember(9, { timeoutMs }),
        node.replaceMember(1, 9, { timeoutMs }),
        node.transferLeadership(9, { timeoutMs }),
        node.snapshot({ timeoutMs }),
      ];
      // All are handled before the first is waited for.
      const outcomes = Promise.all(calls.map(outcomeOf));
      for (const outcome of await group.settled(outcomes))
        expect(outcome).toBeInstanceOf(RangeError);
    }
    await group.close();
  });

  it("fractions of what can only be counted are refused, and of time are not", () => {
    const whole = [
      "maxQueuedProposals",
      "maxInboxMessages",
      "snapshotThreshold",
      "snapshotBytes",
      "trailingEntries",
      "catchUpRounds",
    ];
    for (const name of whole)
      expect(() => resolveRaftNodeOptions({ [name]: 10.5 })).toThrow(
        new RegExp(`${name} must be (a positive|an) integer`),
      );
    for (const name of ["tickMs", "requestTimeoutMs", "snapshotStallMs"])
      expect(resolveRaftNodeOptions({ [name]: 10.5 })).toMatchObject({ [name]: 10.5 });
  });
});
