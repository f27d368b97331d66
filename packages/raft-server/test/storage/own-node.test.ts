import { emptyConfiguration, openRaftNode, type RaftNode } from "@octopii/raft";
import { createMemoryLogStorage, createMemoryNetwork } from "@octopii/raft/conformance";
import { createSimulation } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { FileSnapshotStorage } from "../../src/index.ts";

/** Runs nodes of `openRaftNode()` with snapshot files on one simulated disk. */
function createGroup({ hasClaim = true } = {}) {
  const world = createSimulation({ seed: 1 });
  const { fileSystem, clock, scheduler, random } = world.process("host");
  const network = createMemoryNetwork({ scheduler });
  const logs = new Map<number, ReturnType<typeof createMemoryLogStorage>>();
  const run = <T>(promise: Promise<T>) => world.runUntilSettled(promise, { withinMs: 60_000 });
  const stateMachine = {
    apply: (commands: readonly unknown[]) => commands.map(() => 0),
    async *snapshot() {
      yield Uint8Array.of(0);
    },
    async restore(chunks: AsyncIterable<Uint8Array>) {
      for await (const _ of chunks);
    },
  };
  function open(id: number, voters: number[], { directory = `/${id}`, group = 0 } = {}) {
    const storage = logs.get(id) ?? createMemoryLogStorage();
    logs.set(id, storage);
    const snapshots = new FileSnapshotStorage(directory, fileSystem);
    if (!hasClaim) Object.assign(snapshots, { claim: undefined });
    return openRaftNode(
      { id, group, initialConfiguration: { ...emptyConfiguration, voters } },
      {
        storage,
        snapshots,
        network: network.connect(id),
        stateMachine: { ...stateMachine },
        clock,
        scheduler,
        random: random.fork(`${id}`),
      },
      { trailingEntries: 0 },
    );
  }
  async function stop(node: RaftNode<number>, compacts: boolean) {
    await run(node.propose(Uint8Array.of(1)));
    if (compacts) await run(node.snapshot());
    await world.runFor(500);
    await run(node.close());
  }
  async function found() {
    const node = await run(open(1, [1]));
    await run(node.waitForLeader());
    return node;
  }
  return { world, run, open, stop, found };
}

const refusal = (message: RegExp) => ({
  code: "OCTOPII_INVALID_ARGUMENT",
  message: expect.stringMatching(message),
});

describe.each([false, true])("initialConfiguration (compacted: %s)", (compacts) => {
  it.each([true, false])("is refused if it would split the group (claim: %s)", async (hasClaim) => {
    const { run, open, stop, found } = createGroup({ hasClaim });
    await stop(await found(), compacts);
    for (let attempt = 0; attempt < 2; attempt++)
      await expect(run(open(1, [1, 2, 3]))).rejects.toMatchObject(refusal(/\[2,3\].*addVoter/));
    await run((await run(open(1, [1]))).waitForLeader());
  });

  it("may be the first or the current list of a grown group", async () => {
    const { run, open, stop, found } = createGroup();
    const first = await found();
    for (const id of [2, 3]) {
      await run(open(id, []));
      await run(first.addVoter(id));
    }
    await stop(first, compacts);
    for (const voters of [[1], [1, 2, 3], []]) {
      const node = await run(open(1, voters));
      await run(node.waitForLeader());
      expect(node.status().configuration.voters).toEqual([1, 2, 3]);
      await run(node.close());
    }
  });

  it("may stay unchanged after most of its voters have left", async () => {
    const { run, open, stop } = createGroup();
    const nodes = await run(Promise.all([1, 2, 3].map((id) => open(id, [1, 2, 3]))));
    const id = await run((nodes[0] as RaftNode<number>).waitForLeader());
    const leader = nodes[id - 1] as RaftNode<number>;
    for (const other of [1, 2, 3]) if (other !== id) await run(leader.removeMember(other));
    await stop(leader, compacts);
    expect(await run((await run(open(id, [1, 2, 3]))).waitForLeader())).toBe(id);
  });
});

describe("a directory of snapshots", () => {
  const directory = "/1";

  it("refuses another node, also after its owner has closed, but not another group", async () => {
    const { run, open, stop, found } = createGroup();
    await stop(await found(), true);
    await expect(run(open(2, [2], { directory }))).rejects.toMatchObject(
      refusal(/belong to node 1, not to node 2/),
    );
    await run(open(2, [2], { directory, group: 1 }));
    await run((await run(open(1, [1]))).waitForLeader());
  });

  it("admits at most one of two nodes that start at once", async () => {
    const { run, open } = createGroup();
    const results = await run(
      Promise.allSettled([1, 2].map((id) => open(id, [1, 2], { directory }))),
    );
    expect(results.map(({ status }) => status)).toContain("rejected");
  });
});
