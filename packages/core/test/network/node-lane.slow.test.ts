import { createShippingLane, type OfferHandler, type OnProgress } from "@octopii/shipping-lane";
import { createCluster, members } from "@octopii/test-helpers/simulated-cluster";
import { createSimulation, type SimulatedProcess } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import {
  createNode,
  keyValueClient,
  keyValueStore,
  type Node,
  type NodeDependencies,
} from "../../src/index.ts";
import { bytes, createIdentity, text } from "../support/nodes.ts";
import { captureError } from "../support/promises.ts";

const MiB = 1024 * 1024;

const saveToInbox: OfferHandler = async (offer) => {
  await offer.saveTo(`/inbox/${offer.name}`);
};

async function start(
  seed: number,
  dependencies: Partial<NodeDependencies> = { onOffer: saveToInbox },
) {
  const cluster = createCluster(keyValueStore, {
    seed,
    dependencies,
    simulation: { transport: {} },
  });
  const processes = members.map(({ id }) => cluster.getProcess(id));
  await cluster.run(
    Promise.all(processes.map(({ fileSystem }) => fileSystem.makeDirectory("/inbox"))),
  );
  await cluster.start();
  await cluster.agreeOnLeader();
  return { ...cluster, processes };
}

const pattern = (length: number): Uint8Array =>
  new Uint8Array(length).map((_, at) => (at * 31) >> 3);

describe("a node's shipping lane", () => {
  it("sends files between any two members over the Raft connections", async () => {
    const { world, processes, node, nodes, run } = await start(1);
    const content = pattern(300_000);
    const [first] = processes as [SimulatedProcess];
    const file = await run(first.fileSystem.open("/report", { mode: "create" }));
    await run(file.write([content], 0));
    const kv = keyValueClient(node(2));
    const [result] = await run(
      Promise.all([node(1).shippingLane.sendFile(3, "/report"), kv.put("a", bytes("b"))]),
    );
    expect(result).toMatchObject({
      name: "report",
      bytes: 300_000,
      peer: { name: "n3", nodeId: 3 },
    });
    expect(processes[2]?.disk.readDurable("/inbox/report")?.length).toBe(300_000);
    for (const [from, to] of [
      [2, 1],
      [3, 2],
      [2, 3],
      [3, 1],
      [1, 2],
    ] as const) {
      const sent = await run(
        node(from).shippingLane.sendBytes(to, content, { name: `${from}-${to}` }),
      );
      expect(sent.peer.nodeId).toBe(to);
    }
    expect(text(await run(kv.get("a")))).toBe("b");
    expect(nodes.map((one) => one.shippingLane.stats().sent)).toEqual([2, 2, 2]);
    await run(Promise.all(nodes.map((one) => one.close())));
    expect(world.now()).toBeLessThan(60_000);
  });

  it("sends a directory", async () => {
    const onOffer: OfferHandler = async (offer) => {
      await offer.saveTo(`/inbox/${offer.name}`, { recursive: true });
    };
    const { processes, node, nodes, run } = await start(1, { onOffer });
    const [{ fileSystem }] = processes as [SimulatedProcess];
    await run(fileSystem.makeDirectory("/reports/may"));
    const file = await run(fileSystem.open("/reports/may/a", { mode: "create" }));
    await run(file.write([pattern(10)], 0));
    const sending = node(1).shippingLane.sendDirectory(3, "/reports", { connectTimeoutMs: 5_000 });
    expect(await run(sending)).toEqual({ files: 1, bytes: 10, resumedBytes: 0, skipped: [] });
    expect(processes[2]?.disk.readCached("/inbox/reports/may/a")).toEqual(pattern(10));
    await run(Promise.all(nodes.map((one) => one.close())));
  });

  it("fails a directory whose last handler throws", async () => {
    const onOffer: OfferHandler = async (offer) => {
      const { directory } = await offer.saveTo(`/inbox/${offer.directoryId}`, { recursive: true });
      if (directory) throw new Error("Not published.");
    };
    const { processes, node, nodes, run } = await start(1, { onOffer });
    const [{ fileSystem }] = processes as [SimulatedProcess];
    await run(fileSystem.makeDirectory("/reports/may"));
    const sending = node(1).shippingLane.sendDirectory(3, "/reports");
    await expect(run(sending)).rejects.toMatchObject({
      code: "OCTOPII_LANE_STORAGE_FAILED",
      outcome: "unknown",
    });
    await run(Promise.all(nodes.map((one) => one.close())));
  });

  it("does not block writes or cause an election during a large transfer", async () => {
    const { world, nodes, node, run } = await start(2);
    world.network.configure({ bytesPerSecond: 10 * MiB });
    const leader = nodes.find((one) => one.status().role === "leader") as Node;
    const { term } = leader.status();
    const other = leader.id === 1 ? 2 : 1;
    const kv = keyValueClient(node(other));
    const sending = leader.shippingLane.sendBytes(other, pattern(10 * MiB), { name: "large" });
    let writes = 0;
    let isDone = false;
    const over = sending.then(() => {
      isDone = true;
    });
    const write = async (): Promise<void> => {
      while (!isDone) {
        await kv.put(`k${writes % 10}`, bytes(`${writes}`));
        writes += 1;
      }
    };
    await run(Promise.all([over, write()]));
    expect(writes).toBeGreaterThan(10);
    expect(leader.status()).toMatchObject({ role: "leader", term });
  });

  it.each([
    { bytesPerSecond: 1_000_000, minDelayMs: 1, transfers: 1 },
    { bytesPerSecond: 1_000_000, minDelayMs: 1, transfers: 16 },
    { bytesPerSecond: 300_000, minDelayMs: 10, transfers: 1 },
  ])("lets Raft traffic go first on a slow link: %o", async ({ transfers, ...link }) => {
    const { world, nodes, run } = await start(3);
    world.network.configure(link);
    const leader = nodes.find((one) => one.status().role === "leader") as Node;
    const { term } = leader.status();
    const kv = keyValueClient(leader);
    const startedAt = world.now();
    // Four seconds of data for each follower, so that every quorum includes a busy link.
    const content = pattern((4 * link.bytesPerSecond) / transfers);
    const sending = nodes
      .filter((one) => one !== leader)
      .flatMap(({ id }) =>
        Array.from({ length: transfers }, (_, i) =>
          leader.shippingLane.sendBytes(id, content, { name: `${i}` }),
        ),
      );
    let slowestWriteMs = 0;
    const write = async (): Promise<void> => {
      while (world.now() < startedAt + 4_000) {
        const before = world.now();
        await kv.put("key", bytes("value"));
        slowestWriteMs = Math.max(slowestWriteMs, world.now() - before);
      }
    };
    await run(Promise.all([write(), ...sending]));
    expect(nodes.map((one) => one.status().term)).toEqual([term, term, term]);
    // The election timeout is 200 ms.
    expect(slowestWriteMs).toBeLessThan(150);
    expect(world.now() - startedAt).toBeLessThan(5_500);
  });

  it("sends a stream to another member", async () => {
    const { processes, node, run } = await start(9);
    async function* backup(): AsyncGenerator<Uint8Array> {
      yield bytes("first ");
      yield bytes("second");
    }
    await run(node(1).shippingLane.sendStream(2, backup(), { name: "backup" }));
    expect(text(processes[1]?.disk.readDurable("/inbox/backup") ?? null)).toBe("first second");
  });

  it("resumes a transfer interrupted by a partition", async () => {
    const { world, processes, node, run } = await start(7);
    const content = pattern(3 * MiB);
    let taken = 0;
    const onProgress: OnProgress = ({ transferredBytes }) => {
      taken = transferredBytes;
    };
    const sending = captureError(
      node(1).shippingLane.sendBytes(3, content, {
        name: "x",
        onProgress,
        noProgressTimeoutMs: 500,
      }),
    );
    await world.runUntil(() => taken > 0);
    const cut = world.network.partition(["n1"], ["n3"]);
    expect(await run(sending)).toMatchObject({ name: "LaneError" });
    cut.heal();
    await world.runFor(2_000);
    const { resumedBytes } = await run(node(1).shippingLane.sendBytes(3, content, { name: "x" }));
    expect(resumedBytes).toBeGreaterThanOrEqual(taken);
    expect(
      Buffer.compare(processes[2]?.disk.readDurable("/inbox/x") ?? new Uint8Array(0), content),
    ).toBe(0);
  });

  it("passes the sender's identity to onOffer, and rejects all offers without onOffer", async () => {
    const offers: string[] = [];
    const onOffer: OfferHandler = async (offer) => {
      offers.push(`${offer.name} from ${offer.peer.name} (${String(offer.peer.nodeId)})`);
      if (offer.peer.nodeId === null) offer.reject("members only.");
      else await offer.toMemory();
    };
    const { world, run, node } = await start(3, { onOffer, allowLaneClients: true });
    const { transport, clock, scheduler, random, fileSystem } = world.process("visitor", {
      identity: { name: "visitor", cluster: "test", nodeId: null, role: "read-write" },
    });
    const lane = createShippingLane({ clock, scheduler, random, fileSystem });
    const connection = await run(transport.connect("n1:7000"));
    expect(
      await run(captureError(lane.sendBytes(connection, pattern(9), { name: "x" }))),
    ).toMatchObject({
      code: "OCTOPII_LANE_REJECTED",
      message: "n1 rejected the transfer: members only.",
    });
    await run(node(2).shippingLane.sendBytes(1, pattern(9), { name: "y" }));
    expect(offers).toEqual(["x from visitor (null)", "y from n2 (2)"]);

    const withoutHandler = await start(4, {});
    expect(
      await withoutHandler.run(
        captureError(withoutHandler.node(1).shippingLane.sendBytes(2, pattern(9), { name: "z" })),
      ),
    ).toMatchObject({
      code: "OCTOPII_LANE_REJECTED",
    });
  });

  it("waits for a connection until it is established, times out or is aborted", async () => {
    const { run, node, processes, world } = await start(5);
    const unknownMember = captureError(
      node(1).shippingLane.sendBytes(9, pattern(9), { name: "x", connectTimeoutMs: 300 }),
    );
    expect(await run(unknownMember)).toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      outcome: "failed",
    });
    processes[2]?.kill();
    await world.runFor(30_000);
    const sending = node(1).shippingLane.sendBytes(3, pattern(9), {
      name: "late",
      connectTimeoutMs: 60_000,
    });
    await world.runFor(1_000);
    const back = processes[2]?.restart() as SimulatedProcess;
    const { clock, scheduler, random, fileSystem, transport } = back;
    const again = createNode(
      { id: 3, cluster: "test", directory: "/data", members, tickMs: 20 },
      {
        stateMachine: keyValueStore(),
        clock,
        scheduler,
        random,
        fileSystem,
        transport,
        onOffer: saveToInbox,
      },
    );
    await run(again.start());
    expect(await run(sending)).toMatchObject({ bytes: 9 });
    const controller = new AbortController();
    const cancelled = captureError(
      node(1).shippingLane.sendBytes(9, pattern(9), { name: "x", signal: controller.signal }),
    );
    controller.abort("never mind");
    expect(await run(cancelled)).toBe("never mind");
  });

  it("aborts transfers on both sides when the node closes, and keeps the partial file", async () => {
    const { run, node, processes, world } = await start(6);
    world.network.configure({ bytesPerSecond: 50 * MiB });
    const sending = captureError(
      node(1).shippingLane.sendBytes(2, pattern(10 * MiB), { name: "x" }),
    );
    await world.runFor(20);
    expect(node(2).shippingLane.stats().receiving).toBe(1);
    await run(node(2).close());
    expect(await run(sending)).toMatchObject({
      code: expect.stringMatching(/OCTOPII_LANE_(CLOSED|INTERRUPTED)/),
    });
    expect(
      await run(processes[1]?.fileSystem.readDirectory("/inbox") ?? Promise.resolve(null)),
    ).toEqual([expect.stringMatching(/^\.octopii-lane-/)]);
    expect(
      await run(captureError(node(2).shippingLane.sendBytes(1, pattern(1), { name: "x" }))),
    ).toMatchObject({
      code: "OCTOPII_CLOSED",
    });
    // A node that was never started also rejects transfers and closes cleanly.
    const { clock, scheduler, random, fileSystem } = world.process("n4");
    const options = { id: 1, cluster: "test", directory: "/other", members };
    const idle = createNode(options, {
      stateMachine: keyValueStore(),
      clock,
      scheduler,
      random,
      fileSystem,
      transport: world.process("n4").transport,
    });
    expect(
      await run(captureError(idle.shippingLane.sendBytes(2, pattern(1), { name: "x" }))),
    ).toMatchObject({
      code: "OCTOPII_CLOSED",
    });
    await run(idle.close());
  });

  it("validates its limits with the node options", () => {
    const world = createSimulation({ seed: 7 });
    const { transport } = world.process("n1", createIdentity(1));
    const make = () =>
      createNode(
        {
          id: 1,
          cluster: "test",
          directory: "/data",
          members,
          tuning: { shippingLane: { chunkBytes: 1 } },
        },
        { stateMachine: keyValueStore(), transport },
      );
    expect(make).toThrow(/shippingLane\.chunkBytes must be an integer from 1024 to 4194304, not 1/);
  });
});
