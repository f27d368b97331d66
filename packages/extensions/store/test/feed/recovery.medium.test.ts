import { recoverCluster } from "@octopii/core";
import { listForJoin, members } from "@octopii/test-helpers/simulated-cluster";
import { startCluster, type TestCluster } from "@octopii/test-helpers/simulated-store-cluster";
import type { SimulatedProcess } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { createStoreNode, defineStore, type StoreNodeOptions, table } from "../../src/index.ts";
import { take } from "./board.ts";

const tables = { tokens: table<number>() };
const issuer = defineStore({
  name: "issuer",
  tables,
  commands: {
    issue({ db, revision }) {
      db.tokens.set("last", revision);
      return revision;
    },
  },
  queries: { read: ({ db }, key: string) => db.tokens.get(key) },
});
type Cluster = TestCluster<typeof issuer>;

const getOptions = (id: number, directory = "/data"): StoreNodeOptions => ({
  id,
  cluster: "test",
  directory,
  members,
  tickMs: 20,
});

function open(process: SimulatedProcess, options: StoreNodeOptions, definition = issuer) {
  const { clock, scheduler, random, fileSystem, transport } = process;
  return createStoreNode(definition, options, { clock, scheduler, random, fileSystem, transport });
}

/** Replicates revision 1 everywhere, issues 2 to 4 without one follower, and stops all nodes. */
async function loseWrites() {
  const cluster = await startCluster(issuer);
  const { world, run, nodes, leader, follower } = cluster;
  await run(leader().commands.issue());
  await world.runFor(500);
  const stale = follower();
  await run(stale.close());
  for (let i = 0; i < 3; i++) await run(leader().commands.issue());
  await run(Promise.all(nodes.map((node) => node.close())));
  return { cluster, id: stale.cluster.id };
}

async function recover({ world, run }: Cluster, id: number, definition = issuer) {
  world.process(`n${id}`).crash();
  const process = world.process(`n${id}`).restart();
  await run(recoverCluster(getOptions(id), process));
  const node = open(process, getOptions(id), definition);
  await run(node.start());
  await world.runUntil(() => node.isExecuting);
  return node;
}

describe("recovery from a lost quorum", () => {
  it("moves revisions past the lost ones, once", async () => {
    const { cluster, id } = await loseWrites();
    const { run } = cluster;
    const node = await recover(cluster, id);
    expect(await run(node.queries.read("last"))).toBe(1);
    const token = await run(node.commands.issue());
    expect(token).toBeGreaterThan(2 ** 32);
    await run(node.close());
    const restarted = await cluster.restart(id);
    expect(await run(restarted.commands.issue())).toBe(token + 1);
  });

  it("moves them before migrations and onElected", async () => {
    const { cluster, id } = await loseWrites();
    const next = defineStore({
      name: "issuer",
      version: 2,
      tables,
      migrations: {
        2: { from: {}, step: ({ db, revision }) => void db.tokens.set("migrated", revision) },
      },
      onElected: ({ db, revision }) => db.tokens.set("elected", revision),
      queries: { read: ({ db }, key: string) => db.tokens.get(key) },
    });
    const node = await recover(cluster, id, next as never);
    for (const key of ["migrated", "elected"])
      expect(await cluster.run(node.queries.read(key))).toBeGreaterThan(2 ** 32);
  });

  it("moves them past those of an earlier recovery that the survivor never saw", async () => {
    const { cluster, id } = await loseWrites();
    const { world, run } = cluster;
    const first = await recover(cluster, id);
    let token = 0;
    for (let i = 0; i < 10; i++) token = await run(first.commands.issue());
    await run(first.close());
    await world.runFor(1_000);
    const second = await recover(cluster, (id % 3) + 1);
    expect(await run(second.commands.issue())).toBeGreaterThan(token);
  });

  it("fails a watch that resumes from before it", async () => {
    const { cluster, id } = await loseWrites();
    const { run } = cluster;
    const node = await recover(cluster, id);
    const first = await run(node.commands.issue());
    for (let i = 0; i < 4; i++) await run(node.commands.issue());
    const next = (afterRevision: number) => run(take(node.watch("tokens", { afterRevision }), 1));
    for (const revision of [1, 4, first - 2])
      await expect(next(revision)).rejects.toMatchObject({
        code: "OCTOPII_STORE_REVISION_UNAVAILABLE",
        details: { oldestRevision: first - 1 },
      });
    expect(await next(first - 1)).toEqual([
      { position: expect.any(String), modRevision: first, key: "last", value: first },
    ]);
  });

  it("is not confused with an election, a restart, a repair or a join", async () => {
    const cluster = await startCluster(issuer);
    const { world, run, nodes, leader, follower } = cluster;
    let revision = 0;
    const leadWith = async (node: (typeof nodes)[number]) => {
      if (!node.cluster.isLeader) await run(leader().cluster.transferLeadership(node.cluster.id));
      await world.runUntil(() => node.isExecuting);
      expect(await run(node.commands.issue())).toBe(++revision);
    };
    await leadWith(follower());
    for (const { id } of members) await cluster.restart(id);
    await leadWith(await cluster.elect());

    const { id } = follower().cluster;
    await run(follower().close());
    world.process(`n${id}`).crash();
    const wiped = open(world.process(`n${id}`).restart(), getOptions(id, "/empty"));
    nodes[id - 1] = wiped;
    await run(wiped.start());
    await run(wiped.queries.read("last"));
    await world.runUntil(() => !wiped.cluster.status().isRecovering);
    await leadWith(wiped);

    const identity = { name: "n4", cluster: "test", nodeId: 4 };
    const joined = open(world.process("n4", { identity }), {
      ...getOptions(4),
      members: listForJoin(4),
      join: "n1:7000",
    });
    await run(joined.start());
    await run(leader().cluster.addVoter(4, "n4:7000"));
    await leadWith(joined);
  });
});
