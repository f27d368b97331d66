import { hideRaftLimits } from "@octopii/common";
import { describe, expect, it } from "vitest";
import { createMemoryLogStorage, createMemoryNetwork } from "../../src/conformance/index.ts";
import { openRaftNode, type RaftNodeDependencies, type RaftNodeIdentity } from "../../src/index.ts";
import { resolveRaftNodeOptions } from "../../src/node/node-options.ts";
import { catchError, Group, set, withVoters } from "./group.ts";
import { createMemoryKeyValue } from "./memory-key-value.ts";

describe("argument validation", () => {
  it("rejects a command that is not a Uint8Array and appends nothing", async () => {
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
      const error = await group.waitFor(catchError(node.propose(value as unknown as Uint8Array)));
      expect(error).toBeInstanceOf(TypeError);
      expect(String(error)).toMatch(/A command must be a Uint8Array, got .*\. Encode it first\./);
    }
    expect(node.status().lastIndex).toBe(lastIndex);
    await group.close();
  });

  it("rejects an incomplete identity or dependency by name before reading storage", async () => {
    const initialConfiguration = withVoters(1);
    const valid = {
      storage: createMemoryLogStorage(),
      network: createMemoryNetwork().connect(1),
      stateMachine: createMemoryKeyValue(),
    };
    const open = (identity: object, dependencies: object): Promise<unknown> =>
      catchError(
        openRaftNode(identity as RaftNodeIdentity, dependencies as RaftNodeDependencies<unknown>),
      );
    for (const identity of [
      {},
      { initialConfiguration: null },
      { initialConfiguration: { voters: [1] } },
    ]) {
      expect(String(await open({ id: 1, ...identity }, valid))).toMatch(
        /^TypeError: .*identity.initialConfiguration must be .*emptyConfiguration/,
      );
    }
    for (const name of ["storage", "network", "stateMachine"]) {
      const dependencies = { ...valid, [name]: undefined };
      expect(String(await open({ id: 1, initialConfiguration }, dependencies))).toMatch(
        `TypeError: openRaftNode(): dependencies.${name} must be`,
      );
    }
    expect(
      String(await open({ id: 1, initialConfiguration, recoverIfEmpty: "true" }, valid)),
    ).toMatch(/^TypeError: .*recoverIfEmpty must be/);
    const halfDone = { ...valid, snapshots: { list: () => [] } };
    expect(String(await open({ id: 1, initialConfiguration }, halfDone))).toMatch(
      "dependencies.snapshots must be a snapshot storage with list(), create(), read(), removeBelow()",
    );
  });

  it.each(["onApplied", "membershipApplied"])("stops if %s returns a Promise", async (name) => {
    const stateMachine = { apply: () => [], [name]: () => Promise.reject(new Error("EIO")) };
    const group = await Group.open({ voters: [1], dependencies: () => ({ stateMachine }) });
    const { node } = group.member(1);
    await group.until(() => node.stoppedBy !== null);
    expect(String(node.stoppedBy)).toContain(`${name}() must be synchronous`);
    await group.close();
  });

  it("stops the node with an explanation when apply returns invalid results", async () => {
    for (const results of [undefined, [], 7]) {
      const apply = (): never => results as never;
      const group = await Group.open({
        voters: [1],
        dependencies: () => ({ stateMachine: { apply } }),
      });
      const { node } = await group.elect();
      await group.waitFor(catchError(node.propose(set("a"))));
      expect(String(node.stoppedBy)).toMatch(
        /must return an array .* returned (undefined|0 results|7) for 1 commands/,
      );
      await group.close();
    }
  });

  it("rejects an invalid node id in every membership call", async () => {
    const group = await Group.open({ voters: [1] });
    const { node } = await group.elect();
    // `leaderId` is 0 when there is no leader, so callers may pass 0 by mistake.
    for (const id of [0, -1, 1.5, Number.NaN, "2" as unknown as number]) {
      const calls: Promise<unknown>[] = [
        node.addLearner(id),
        node.addVoter(id),
        node.removeMember(id),
        node.replaceMember(1, id),
        node.transferLeadership(id),
      ];
      const outcomes = Promise.all(calls.map(catchError));
      for (const outcome of await group.waitFor(outcomes))
        expect(String(outcome)).toBe(
          `RangeError: Invalid node id ${id}: ids are safe integers above 0.`,
        );
    }
    await group.close();
  });

  it("rejects an invalid timeout in every call", async () => {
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
      // Attach all rejection handlers before awaiting any call.
      const outcomes = Promise.all(calls.map(catchError));
      for (const outcome of await group.waitFor(outcomes))
        expect(outcome).toBeInstanceOf(RangeError);
    }
    await group.close();
  });

  it("rejects the options that only the conformance scenarios of the core set", () => {
    for (const name of ["confirmChanges", "stepDownOnRemoval", "validateChanges", "eagerCommits"])
      expect(() => resolveRaftNodeOptions({ [name]: false })).toThrow(`${name} is not an option`);
  });

  it.each([
    "maxEagerAppends",
    "maxApplyBytes",
    "snapshotResumeMs",
    "maxCatchUpBytes",
    "catchUpRounds",
  ])("accepts %s only as an internal limit", (name) => {
    expect(() => resolveRaftNodeOptions({ [name]: 7 })).toThrow(`${name} is not an option`);
    expect(resolveRaftNodeOptions(hideRaftLimits({ [name]: 7 }))).toMatchObject({ [name]: 7 });
  });

  it("rejects fractional counts but accepts fractional durations", () => {
    const valid = ["maxQueuedProposals", "snapshotThreshold", "snapshotBytes", "trailingEntries"];
    for (const name of valid)
      expect(() => resolveRaftNodeOptions({ [name]: 10.5 })).toThrow(
        new RegExp(`${name} must be (a positive|an) integer`),
      );
    for (const name of ["tickMs", "requestTimeoutMs", "snapshotStallMs"])
      expect(resolveRaftNodeOptions({ [name]: 10.5 })).toMatchObject({ [name]: 10.5 });
  });
});
