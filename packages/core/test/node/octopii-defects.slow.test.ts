import { members, startCluster, type TestCluster } from "@octopii/test-helpers/simulated-cluster";
import { createSimulation } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import {
  createNode,
  keyValueClient,
  keyValueStore,
  type Node,
  Rejection,
  type StateMachine,
} from "../../src/index.ts";
import type { KeyValueStore } from "../../src/machines/key-value/key-value-store.ts";
import { bytes, createIdentity, createTestNode, text } from "../support/nodes.ts";
import { getOutcome } from "../support/promises.ts";

/**
 * Regression tests for the cases in which Octopii in Rust loses data, stops or returns wrong
 * results.
 */

/** Creates a custom state machine that appends lines and rejects those starting with "#". */
function ledger(): StateMachine & { readonly lines: string[] } {
  const lines: string[] = [];
  return {
    lines,
    apply: (command) => {
      const line = text(command) ?? "";
      if (line.startsWith("#")) throw new Rejection("No comments in the ledger.");
      lines.push(line);
      return bytes(String(lines.length));
    },
    query: () => bytes(lines.join("\n")),
    snapshot: async function* () {
      yield bytes(JSON.stringify(lines));
    },
    restore: async (chunks) => {
      let json = "";
      for await (const chunk of chunks) json += text(chunk);
      lines.splice(0, lines.length, ...(JSON.parse(json) as string[]));
    },
  };
}

describe("a custom state machine", () => {
  it("applies every command and serves queries on every node", async () => {
    const made: ReturnType<typeof ledger>[] = [];
    const make = (): StateMachine => {
      const one = ledger();
      made.push(one);
      return one;
    };
    const { world, nodes } = await startCluster(make, { seed: 101 });
    for (let i = 0; i < 30; i++)
      await world.runUntilSettled((nodes[i % 3] as Node).propose(bytes(`line ${i}`)));
    const expected = Array.from({ length: 30 }, (_, i) => `line ${i}`);
    for (const node of nodes) {
      const response = await world.runUntilSettled(node.query(bytes("")));
      expect(text(response)?.split("\n")).toEqual(expected);
    }
    for (const { lines } of made) expect(lines).toEqual(expected);
  });

  it("receives a plain Uint8Array on every replica even if a Buffer was passed", async () => {
    const { world, nodes, leader } = await startCluster(
      () => {
        let last = "";
        return {
          apply: (command) => {
            last = command.toString();
            return bytes("");
          },
          query: (request) => bytes(`${last} ${request.toString()}`),
        };
      },
      { seed: 101 },
    );
    await world.runUntilSettled(leader().propose(Buffer.from("-ab-").subarray(1, 3)));
    const responses = await world.runUntilSettled(
      Promise.all(nodes.map((node) => node.query(Buffer.from("c")))),
    );
    expect(responses.map(text)).toEqual(Array(3).fill("97,98 99"));
  });

  it("replays a rejected command after a restart without halting", async () => {
    const { world, nodes, leader } = await startCluster(ledger, { seed: 102 });
    await world.runUntilSettled(leader().propose(bytes("before")));
    expect(
      await world.runUntilSettled(getOutcome(leader().propose(bytes("# poison")))),
    ).toMatchObject({
      code: "OCTOPII_CORE_REJECTED",
    });
    await world.runUntilSettled(Promise.all(nodes.map((node) => node.close())));
    const again = members.map(({ id }) => {
      const process = world.process(`n${id}`);
      process.kill();
      const machine = ledger();
      return { machine, node: createTestNode(process.restart(), id, machine) };
    });
    await world.runUntilSettled(Promise.all(again.map(({ node }) => node.start())));
    await world.runUntil(() => again.some(({ node }) => node.status().role === "leader"));
    await world.runUntilSettled((again[0] as { node: Node }).node.propose(bytes("after")));
    await world.runUntil(() => again.every(({ machine }) => machine.lines.length === 2));
    for (const { machine } of again) expect(machine.lines).toEqual(["before", "after"]);
  });
});

it("rejects a command sent as a query, without changing state", async () => {
  const stores: KeyValueStore[] = [];
  const { world, nodes, leader } = await startCluster(
    () => {
      const store = keyValueStore();
      stores.push(store);
      return store;
    },
    { seed: 103 },
  );
  let command: Uint8Array | null = null;
  const recorder = {
    propose: (bytes: Uint8Array) => {
      command = bytes;
      return Promise.resolve(new Uint8Array(1));
    },
    query: () => Promise.resolve(new Uint8Array(1)),
  };
  await keyValueClient(recorder as never)
    .put("k", bytes("changed"))
    .catch(() => undefined);
  await world.runUntilSettled(keyValueClient(leader()).put("k", bytes("original")));
  for (const node of nodes) {
    for (const consistency of ["linearizable", "stale"] as const) {
      expect(command).not.toBeNull();
      await expect(
        world.runUntilSettled(node.query((command ?? bytes("")).slice(), { consistency })),
      ).rejects.toThrow(Rejection);
    }
    expect(text(await world.runUntilSettled(keyValueClient(node).get("k")))).toBe("original");
  }
  expect(stores.map((store) => store.entries().map(([key, value]) => [key, text(value)]))).toEqual(
    Array(3).fill([["k", "original"]]),
  );
});

describe("a snapshot", () => {
  const overrides = {
    snapshotThreshold: 50,
    trailingEntries: 5,
    tuning: { logSegmentBytes: 16 * 1024 },
  };
  const value = (i: number): string => `value ${i} ${"x".repeat(200)}`;
  const write = async (cluster: TestCluster, from: number, to: number): Promise<void> => {
    const kv = keyValueClient(cluster.leader());
    for (let i = from; i < to; i++)
      await cluster.world.runUntilSettled(kv.put(`key ${i % 150}`, bytes(value(i))));
  };
  const getContents = (store: KeyValueStore): (string | null)[][] =>
    store.entries().map(([key, stored]) => [key, text(stored)]);
  const expected = Array.from({ length: 150 }, (_, i) => [`key ${i}`, value(i + 150)]).sort(
    ([a], [b]) => ((a ?? "") < (b ?? "") ? -1 : 1),
  );

  it("restores every value on a replacement node and on a restarted node", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 104, options: overrides });
    const { world, nodes, leader } = cluster;
    await write(cluster, 0, 150);
    const wiped = nodes.find((node) => node !== leader()) as Node;
    // The wiped node has lost its votes and acknowledgements, so it is replaced under a new ID.
    world.process(`n${wiped.id}`).crash();
    await write(cluster, 150, 300);
    const fresh = keyValueStore();
    const joiningNode = { id: 4, address: "n4:7000" };
    const join = { ...overrides, join: true, members: [...members, joiningNode] };
    const node = createTestNode(world.process("n4", createIdentity(4)), 4, fresh, [], join);
    await world.runUntilSettled(node.start());
    await world.runUntilSettled(leader().replaceMember(wiped.id, 4, joiningNode.address));
    await world.runUntil(
      () => fresh.size === 150 && node.status().appliedIndex >= leader().status().commitIndex,
    );
    expect(getContents(fresh)).toEqual(expected);
    expect(node.status().compactedIndex).toBeGreaterThan(100);
    const survivor = nodes.find((each) => each !== wiped && each !== leader()) as Node;
    await world.runUntilSettled(survivor.close());
    world.process(`n${survivor.id}`).kill();
    const store = keyValueStore();
    const restarted = createTestNode(
      world.process(`n${survivor.id}`).restart(),
      survivor.id,
      store,
      [],
      overrides,
    );
    await world.runUntilSettled(restarted.start());
    await world.runUntil(() => restarted.status().appliedIndex >= leader().status().commitIndex);
    expect(getContents(store)).toEqual(expected);
  });

  it("keeps the number of WAL segments bounded", async () => {
    const cluster = await startCluster(keyValueStore, { seed: 105, options: overrides });
    const { world, leader } = cluster;
    const segments = (): number =>
      [...world.process(`n${leader().id}`).disk.durableImage().keys()].filter((path) =>
        path.endsWith(".wal"),
      ).length;
    let maxSegments = 0;
    for (let round = 0; round < 10; round++) {
      await write(cluster, round * 100, round * 100 + 100);
      maxSegments = Math.max(maxSegments, segments());
    }
    // Without compaction, 1,000 entries of about 250 bytes would fill more than 15 segments.
    expect(maxSegments).toBeLessThan(8);
    expect(leader().status().compactedIndex).toBeGreaterThan(900);
  });
});

it("supports arbitrary node IDs on one port, and learns new addresses from the log", async () => {
  const odd = [7, 1_000_017, Number.MAX_SAFE_INTEGER].map((id) => ({ id, address: `n${id}:7000` }));
  const world = createSimulation({ seed: 106 });
  const nodes = odd.map(({ id }) => {
    const { clock, scheduler, random, fileSystem, transport } = world.process(
      `n${id}`,
      createIdentity(id),
    );
    const dependencies = { clock, scheduler, random, fileSystem, transport };
    return createNode(
      { id, cluster: "test", directory: "/data", members: odd, tickMs: 20 },
      { stateMachine: keyValueStore(), ...dependencies },
    );
  });
  await world.runUntilSettled(Promise.all(nodes.map((node) => node.start())));
  await world.runUntil(() => nodes.some((node) => node.status().role === "leader"));
  const [first] = nodes as [Node];
  await world.runUntilSettled(keyValueClient(first).put("k", bytes("v")));
  const leader = nodes.find((node) => node.status().role === "leader") as Node;
  const joiningNode = { id: 99, address: "n99:7000" };
  // The joining node is configured with one member and learns the others from the log.
  const known = [joiningNode, odd.find(({ id }) => id === leader.id) as (typeof odd)[0]];
  const late = createTestNode(world.process("n99", createIdentity(99)), 99, keyValueStore(), [], {
    join: true,
    members: known,
  });
  await world.runUntilSettled(late.start());
  await world.runUntilSettled(leader.addVoter(99, joiningNode.address));
  expect(text(await world.runUntilSettled(keyValueClient(late).get("k")))).toBe("v");
  await world.runUntil(() => nodes.every((node) => node.status().members.length === 4));
  for (const node of nodes)
    expect(node.status().members.find(({ id }) => id === 99)).toMatchObject({
      address: "n99:7000",
    });
  await world.runUntilSettled(leader.close());
  await world.runUntil(() => ![0, leader.id].includes(late.status().leaderId));
  await world.runUntilSettled(
    keyValueClient(late).put("k", bytes("written after the configured member stopped"), {
      timeoutMs: 20_000,
    }),
  );
});

it("does not slow down writes while one member is unreachable", async () => {
  const { world, nodes, leader } = await startCluster(keyValueStore, { seed: 107 });
  const dead = nodes.find((node) => node !== leader()) as Node;
  const timed = async (count: number): Promise<number> => {
    const startedAt = world.now();
    for (let i = 0; i < count; i++) {
      const through = nodes.filter((node) => node !== dead)[i % 2] as Node;
      await world.runUntilSettled(keyValueClient(through).put(`k${i}`, bytes("v")));
    }
    return world.now() - startedAt;
  };
  const before = await timed(50);
  // Packets to the node are dropped, so each dial runs until its timeout.
  world.network.isolate(`n${dead.id}`);
  await world.runFor(5_000);
  const during = await timed(50);
  expect(during).toBeLessThan(2 * before + 50);
});
