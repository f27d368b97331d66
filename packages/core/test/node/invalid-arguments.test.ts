import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock, systemScheduler } from "@octopii/system";
import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { createMemoryNetwork, createMemoryTransport } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { createNode, keyValueClient, keyValueStore, type Node } from "../../src/index.ts";
import { bytes, createIdentity } from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

/** Bypasses the type checker, as a JavaScript caller would. */
const untyped = (value: unknown): Uint8Array => value as Uint8Array;
/** Attaches all rejection handlers before awaiting, to avoid unhandled rejections. */
const getOutcomes = (...calls: Promise<unknown>[]): Promise<unknown[]> =>
  Promise.all(calls.map(getOutcome));

describe("arguments and results of the wrong type", () => {
  it("rejects commands, queries, keys and values that are not bytes, storing nothing", async () => {
    const { world, leader } = await startCluster(keyValueStore);
    const node = leader();
    const before = node.status().lastIndex;
    for (const value of [
      "hello",
      [1, 2],
      new Uint16Array([258]),
      new ArrayBuffer(3),
      7,
      null,
      undefined,
    ]) {
      const outcomes = getOutcomes(
        node.propose(untyped(value)),
        node.query(untyped(value)),
        node.query(untyped(value), { consistency: "stale" }),
        keyValueClient(node).put("k", untyped(value)),
        keyValueClient(node).put(value as unknown as string, bytes("v")),
      );
      const [put, ...others] = (await world.runUntilSettled(outcomes)).reverse();
      for (const outcome of others) expect(outcome).toBeInstanceOf(TypeError);
      // A string is a valid key.
      if (typeof value !== "string") expect(put).toBeInstanceOf(TypeError);
    }
    // The one valid command has opened the node's session.
    expect(node.status().lastIndex).toBe(before + 2);
  });

  it.each<[string, () => unknown]>([
    ["nothing", () => undefined],
    ["a promise of text", async () => "later"],
    ["text", () => "text"],
  ])("halts with an explanation if apply() returns %s", async (_what, apply) => {
    const { world, leader } = await startCluster(
      () => ({
        apply: () => untyped(apply()),
        query: () => bytes(""),
      }),
      { seed: 3 },
    );
    expect(await world.runUntilSettled(getOutcome(leader().propose(bytes("x"))))).toMatchObject({
      code: "OCTOPII_HALTED",
    });
    expect(leader().status().halted?.reason).toMatch(
      /^The return value of apply\(\) must be a Uint8Array, got /,
    );
  });

  it("rejects an invalid timeoutMs in every method", async () => {
    const { world, leader } = await startCluster(keyValueStore, { seed: 2 });
    const node: Node = leader();
    for (const timeoutMs of [
      Number.NaN,
      Number.POSITIVE_INFINITY,
      -1,
      "500" as unknown as number,
    ]) {
      const options = { timeoutMs };
      const outcomes = getOutcomes(
        node.propose(bytes("x"), options),
        node.query(bytes("x"), options),
        node.transferLeadership(2, options),
        node.addLearner(9, "n9:1", options),
        node.snapshot(options),
      );
      for (const outcome of await world.runUntilSettled(outcomes))
        expect(outcome).toBeInstanceOf(RangeError);
    }
  });
});

describe("an unusable data directory", () => {
  it("fails startup with the path and a remedy", async () => {
    const parent = await mkdtemp(join(tmpdir(), "octopii-core-"));
    const directory = join(parent, "file");
    await writeFile(directory, "not a directory");
    const identity = { id: 1, cluster: "test", members, directory };
    const network = createMemoryNetwork(systemScheduler, systemClock);
    const transport = createMemoryTransport(network, { ...createIdentity(1), host: "n1" });
    const node = createNode(identity, { stateMachine: keyValueStore(), transport });
    const error = await getOutcome(node.start());
    await rm(parent, { recursive: true });
    expect(error).toMatchObject({
      code: "OCTOPII_RAFT_SERVER_DIRECTORY_UNUSABLE",
      outcome: "failed",
    });
    expect(String(error)).toContain(`Cannot use the data directory ${directory}: `);
    expect(String(error)).toContain(". Use a directory");
  });
});
