import { members, startCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createNetworkFaults } from "../../src/index.ts";
import type { NetworkFaults } from "../../src/network/network-faults.ts";
import type { LogEntry } from "../../src/replication/log-entries.ts";
import { bytes, text } from "../support/nodes.ts";

const getCommands = (entries: readonly LogEntry[]) =>
  entries.filter(({ kind }) => kind === "command").map(({ command }) => text(command));

function throwOnPoison(command: Uint8Array): Uint8Array {
  if (text(command) === "poison") throw new TypeError("This machine has a bug.");
  return new Uint8Array(0);
}

/** Creates a state machine that accepts any command. */
const sink = () => ({
  apply: () => new Uint8Array(0),
  query: () => new Uint8Array(0),
  snapshot: async function* () {
    yield bytes("nothing");
  },
  async restore(chunks: AsyncIterable<Uint8Array>) {
    for await (const _chunk of chunks);
  },
});

describe("logEntries()", () => {
  it("returns commands and internal entries in order on every member", async () => {
    const { world, nodes, leader } = await startCluster(sink, { seed: 91 });
    for (const command of ["a", "b", "c"])
      await world.runUntilSettled(leader().propose(bytes(command)));
    const session = await world.runUntilSettled(leader().openSession());
    await world.runUntilSettled(session.propose(bytes("d")));
    const { lastIndex } = leader().status();
    await world.runUntil(() => nodes.every((node) => node.status().commitIndex === lastIndex));
    for (const node of nodes) {
      const entries = await world.runUntilSettled(node.logEntries(1));
      expect(entries.map(({ index }) => index)).toEqual(
        Array.from({ length: lastIndex }, (_, at) => at + 1),
      );
      expect(entries[0]).toMatchObject({ kind: "membership", command: null });
      expect(entries.map(({ kind }) => kind)).toContain("session");
      expect(getCommands(entries)).toEqual(["a", "b", "c", "d"]);
    }
  });

  it("identifies retried session commands and skipped entries", async () => {
    const links = new Map(members.map(({ id }) => [id, createNetworkFaults()]));
    const getDependencies = (id: number) => ({ faults: links.get(id) as NetworkFaults });
    const { world, leader } = await startCluster(() => ({ ...sink(), apply: throwOnPoison }), {
      seed: 96,
      dependencies: getDependencies,
    });
    const session = await world.runUntilSettled(leader().openSession());
    // Delay messages beyond the timeout of the proposal.
    for (const link of links.values()) link.delay(15);
    const timeoutError = await world.runUntilSettled(
      session.propose(bytes("pay"), { timeoutMs: 10 }).catch((error: unknown) => error),
    );
    for (const link of links.values()) link.clear();
    await world.runUntilSettled(
      session.propose(bytes("pay"), { again: timeoutError, timeoutMs: 10_000 }),
    );
    await world.runUntilSettled(
      leader()
        .propose(bytes("poison"))
        .catch(() => undefined),
    );
    const poison = leader().status().halted?.index ?? 0;
    await world.runUntilSettled(leader().skipEntry(poison));
    const entries = await world.runUntilSettled(leader().logEntries(1));
    const payments = entries.filter(({ command }) => text(command) === "pay");
    expect(payments.map((payment) => payment.session)).toEqual(
      [0, 1].map(() => ({ id: session.id, sequence: 1 })),
    );
    expect(entries.find(({ command }) => text(command) === "poison")).toMatchObject({
      index: poison,
      session: { sequence: 1 },
    });
    expect(entries.filter(({ kind }) => kind === "skip")).toMatchObject([
      { skips: poison, command: null },
    ]);
  });

  it("respects to and maxBytes, and returns only committed entries", async () => {
    const { world, leader } = await startCluster(sink, { seed: 92 });
    for (let count = 0; count < 20; count++)
      await world.runUntilSettled(leader().propose(new Uint8Array(1_000)));
    const { commitIndex } = leader().status();
    const read = (from: number, options = {}) =>
      world.runUntilSettled(leader().logEntries(from, options));
    expect((await read(5, { to: 8 })).map(({ index }) => index)).toEqual([5, 6, 7, 8]);
    const some = await read(5, { maxBytes: 3_000 });
    expect(some.length).toBeGreaterThan(0);
    expect(some.length).toBeLessThan(6);
    expect(await read(commitIndex + 1)).toEqual([]);
    await expect(leader().logEntries(0)).rejects.toThrow("from must be a positive integer, got 0.");
  });

  it("starts after the snapshot if the log was compacted", async () => {
    const { world, leader } = await startCluster(sink, {
      seed: 93,
      options: { trailingEntries: 0 },
    });
    for (const command of ["a", "b"]) await world.runUntilSettled(leader().propose(bytes(command)));
    const index = await world.runUntilSettled(leader().snapshot());
    await world.runUntil(() => leader().status().compactedIndex === index);
    await world.runUntilSettled(leader().propose(bytes("c")));
    const entries = await world.runUntilSettled(leader().logEntries(1));
    expect(entries[0]?.index).toBe(index + 1);
    expect(getCommands(entries)).toEqual(["c"]);
  });
});
