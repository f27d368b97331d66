import { join } from "node:path";
import { createCoordinator } from "@octopii/coordination";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { connectStore, readClientConfig } from "../../src/config/client-config.ts";
import { type DevCluster, openDevCluster } from "../../src/dev/cluster.ts";
import { createDevDirectory, temporaryDirectory } from "../support/directories.ts";
import { checkBuild, eventually, program } from "../support/program.ts";

vi.setConfig({ testTimeout: 120_000, hookTimeout: 60_000 });
const leaderTimeoutMs = 30_000;
const directory = createDevDirectory(join(temporaryDirectory(), "cluster"));
const stored = new Map<string, Uint8Array>();
let cluster: DevCluster;

beforeAll(async () => {
  checkBuild();
  // The nodes must not inherit a variable that is meant for a deployed node.
  vi.stubEnv("OCTOPII_LISTEN_ADDRESS", "127.0.0.1:0");
  cluster = await openDevCluster({ directory, nodes: 3, cluster: "test", program });
});
afterAll(() => {
  vi.unstubAllEnvs();
  return cluster?.close();
});

const text = (value: string): Uint8Array => new TextEncoder().encode(value);

async function put(key: string, value: Uint8Array): Promise<void> {
  await cluster.store.commands.kvPut({ key, value }, { timeoutMs: 30_000 });
  stored.set(key, value);
}

/** Whether every node has applied all committed entries. */
async function hasConverged(): Promise<boolean> {
  const statuses = await Promise.all(
    cluster.members.map(({ address }) => cluster.client.status(address).catch(() => null)),
  );
  const leader = statuses.find((status) => status?.role === "leader");
  return (
    leader !== undefined &&
    leader !== null &&
    statuses.every((status) => status?.appliedIndex === leader.commitIndex)
  );
}

async function expectEveryNodeToHoldEverything(): Promise<void> {
  // After a linearizable read, the leader's commit index covers every acknowledged write.
  await cluster.store.queries.kvGet("any", { timeoutMs: 30_000 });
  await eventually(hasConverged, "the nodes converge", 30_000);
  for (const { id, address } of cluster.members) {
    await using node = await connectStore({
      ...(await readClientConfig(`${cluster.directory}/client.json`)),
      addresses: [address],
    });
    const keys: string[] = [];
    let cursor: string | undefined;
    do {
      const page = await createCoordinator(node).kv.page({ cursor }, { consistency: "stale" });
      for (const { key, value } of page.entries) {
        keys.push(key);
        expect(
          stored.has(key) && Buffer.from(value).equals(stored.get(key) as Uint8Array),
          `${key} on node ${id}`,
        ).toBe(true);
      }
      cursor = page.cursor;
    } while (cursor !== undefined);
    expect(keys).toEqual([...stored.keys()].sort());
  }
}

describe("three nodes in separate processes", () => {
  it("elect a leader and replicate", async () => {
    const leader = await cluster.waitForLeader({ timeoutMs: leaderTimeoutMs });
    expect(cluster.members.map(({ id }) => id)).toContain(leader);
    for (let i = 0; i < 20; i++) await put(`before-${i}`, text(`value ${i}`));
    await put("empty", new Uint8Array(0));
    await put(
      "large",
      new Uint8Array(3 * 1024 * 1024).map((_, i) => i % 251),
    );
    await expectEveryNodeToHoldEverything();
  });

  it("lose no acknowledged write when the leader is killed and restarted", async () => {
    const leader = await cluster.waitForLeader({ timeoutMs: leaderTimeoutMs });
    const writers = Array.from({ length: 4 }, async (_, writer) => {
      for (let i = 0; i < 25; i++) await put(`during-${writer}-${i}`, text(`${writer} ${i}`));
    });
    await eventually(() => stored.has("during-0-5"), "some writes are acknowledged");
    await cluster.kill(leader);
    expect(cluster.report().find(({ id }) => id === leader)).toMatchObject({
      state: "killed",
      pid: null,
    });
    await Promise.all(writers);
    const next = await cluster.waitForLeader({ timeoutMs: leaderTimeoutMs });
    expect(next).not.toBe(leader);
    await cluster.start(leader);
    await expectEveryNodeToHoldEverything();
  });

  it("complete a write that was forwarded to a dead leader, once", async () => {
    const leader = await cluster.waitForLeader({ timeoutMs: leaderTimeoutMs });
    const follower = cluster.members.find(({ id }) => id !== leader);
    await using client = await connectStore({
      ...(await readClientConfig(`${cluster.directory}/client.json`)),
      addresses: [follower?.address ?? ""],
    });
    const write = () =>
      client.commands.kvPut({ key: "warm", value: text("1") }, { timeoutMs: 30_000 });
    await write();
    stored.set("warm", text("1"));
    await cluster.kill(leader);
    await write();
    expect(await client.queries.kvGet("warm")).toMatchObject({ version: 2 });
    await cluster.start(leader);
    await expectEveryNodeToHoldEverything();
  });

  it("recover all data after all nodes are killed", async () => {
    const ids = cluster.members.map(({ id }) => id);
    await Promise.all(ids.map((id) => cluster.kill(id)));
    await Promise.all(ids.map((id) => cluster.start(id)));
    await cluster.waitForLeader({ timeoutMs: leaderTimeoutMs });
    await put("after", text("all were killed"));
    await expectEveryNodeToHoldEverything();
  });

  it("restart from the same directory at the same addresses", async () => {
    const { members } = cluster;
    await cluster.close();
    cluster = await openDevCluster({ directory, cluster: "test", program });
    expect(cluster.members).toEqual(members);
    await cluster.waitForLeader({ timeoutMs: leaderTimeoutMs });
    await expectEveryNodeToHoldEverything();
  });
});
