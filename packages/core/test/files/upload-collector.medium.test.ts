// Each test places a command at one point of a scan and its deletes.
import { expect, it, vi } from "vitest";
import type { ReplicatedState } from "../../src/machines/typed/replicated-state.ts";
import { getExecutorHooks } from "../../src/types/executor-hooks.ts";
import { hourMs, notFound, startAlbum } from "./album.ts";

async function setUp(graceMs = hourMs) {
  const cluster = await startAlbum(graceMs);
  const spyOnScans = (id: number) =>
    vi.spyOn(
      getExecutorHooks(cluster.machine(id))?.files as { scan(visit: never): unknown },
      "scan",
    );
  /** Keeps entries from committing, while heartbeats and read indexes go on. */
  const stallFollowers = (ms: number): void => {
    for (const id of [2, 3]) cluster.getProcess(id).disk.stall(ms);
  };
  return { ...cluster, spyOnScans, stallFollowers };
}

it("scans only once it has applied the commands of the previous leader", async () => {
  const cluster = await setUp(2_000);
  const { world, album, node, upload, exists } = cluster;
  await cluster.set(0, "opens the session");
  const ref = await upload("a");
  await world.runFor(200);
  // Only node 2 receives the command, and does not learn that it has committed.
  world.network.cut("n1", "n3");
  world.network.cut("n2", "n1");
  const { lastIndex } = node(2).status();
  album.client(node(1)).set([1, ref]).catch(vi.fn());
  await world.runUntil(() => node(2).status().lastIndex > lastIndex);
  await world.runFor(20);
  cluster.crash(1);
  await world.runUntil(() => node(2).isLeader);
  cluster.getProcess(3).disk.stall(1_500);
  await world.runFor(10_000);
  expect(await cluster.run(album.client(node(2)).get(1))).toBe(ref);
  expect(await exists(ref)).toBe(true);
});

it("spares an upload that a command stores after the scan", async () => {
  const { world, upload, set, exists, spyOnScans } = await setUp(2_000);
  const scan = spyOnScans(1);
  const ref = await upload("a");
  await world.runUntil(() => scan.mock.calls.length > 0);
  await world.runFor(500);
  await set(1, Buffer.from(`/files/${ref}`));
  await world.runFor(8_000);
  expect(await exists(ref)).toBe(true);
});

it("spares an upload that a pending command stores", async () => {
  const cluster = await setUp();
  const { run, world, album, node, upload, set, exists } = cluster;
  const ref = await upload("a");
  await set(0, "opens the session");
  await cluster.stepClocks(2 * hourMs);
  cluster.stallFollowers(500);
  const storing = album.client(node(1)).set([1, Buffer.from(ref)]);
  await world.runFor(20);
  await run(Promise.all([storing, cluster.connect("admin").purgeUploads()]));
  expect(await exists(ref)).toBe(true);
});

it("refuses a reference from the moment that its delete is proposed", async () => {
  const cluster = await setUp();
  const { run, world, node, upload, set, exists } = cluster;
  const ref = await upload("a");
  await set(0, "opens the session");
  await cluster.stepClocks(2 * hourMs);
  cluster.stallFollowers(500);
  const { lastIndex } = node(1).status();
  const purging = cluster.connect("admin").purgeUploads();
  await world.runUntil(() => node(1).status().lastIndex > lastIndex);
  await expect(set(1, ref)).rejects.toMatchObject(notFound);
  expect(await run(purging)).toMatchObject({ deletedCount: 1 });
  await set(1, await upload("a"));
  expect(await exists(ref)).toBe(true);
});

it("discards a scan when another node has led since", async () => {
  const { run, world, node, upload, set, exists, spyOnScans } = await setUp(2_000);
  const scan = spyOnScans(1);
  const ref = await upload("a");
  await world.runUntil(() => scan.mock.calls.length > 0);
  await world.runFor(50);
  await run(node(1).transferLeadership(2));
  await set(1, ref, node(2));
  await run(node(2).transferLeadership(1));
  await world.runFor(8_000);
  expect(await exists(ref)).toBe(true);
});

it("deletes no upload while the leader's state may be the wrong one", async () => {
  const cluster = await setUp(10_000);
  const { world, node, upload, set, exists } = cluster;
  await set(0, "opens the session");
  const ref = await upload("a");
  // Without a majority for either state, node 1 continues to lead.
  cluster.crash(3);
  // It logs the next command, but keeps its old state.
  const replica = getExecutorHooks(cluster.machine(1)) as unknown as ReplicatedState;
  const push = replica.pending.push.bind(replica.pending);
  vi.spyOn(replica.pending, "push").mockImplementationOnce((entry) => {
    push(Object.assign(entry, { root: replica.root }));
  });
  await set(1, ref);
  await world.runFor(40_000);
  expect(node(1).isLeader).toBe(true);
  expect(node(1).status().alarms).toContainEqual(
    expect.objectContaining({ type: "stateDiverged" }),
  );
  expect(await exists(ref)).toBe(true);
});

it("keeps an upload that is repeated after the scan", async () => {
  const { world, upload, exists, spyOnScans } = await setUp(3_000);
  const scan = spyOnScans(1);
  const ref = await upload("a");
  await world.runUntil(() => scan.mock.calls.length > 0);
  await world.runFor(3_000);
  await upload("a");
  await world.runFor(2_500);
  expect(await exists(ref)).toBe(true);
});

it("scans neither without uploads, nor a state that is unchanged", async () => {
  const { run, world, node, connect, upload, set, spyOnScans } = await setUp(1_000);
  const scans = [1, 2, 3].map(spyOnScans);
  const countScans = () => scans.map(({ mock }) => mock.calls.length);
  await run(node(1).files.put("named", Buffer.from("a")));
  await set(1, "named");
  await run(connect("admin").purgeLogAt("n1:7000"));
  await world.runFor(8_000);
  expect(countScans()).toEqual([0, 0, 0]);
  await set(2, await upload("a"));
  await world.runFor(4_000);
  const settled = countScans();
  await world.runFor(8_000);
  expect(countScans()).toEqual(settled);
  expect(settled).not.toEqual([0, 0, 0]);
});
