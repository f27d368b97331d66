import { asClient, getAddress, getSystem } from "@octopii/test-helpers/simulated-cluster";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it, vi } from "vitest";
import { connect, defineStore, table } from "../../src/index.ts";
import { testStore } from "../../src/testing.ts";

const profile = defineStore({
  name: "profile",
  tables: { names: table<string>() },
  commands: {
    rename: ({ db }, name: string) => db.names.set("", name),
    remind: ({ enqueue }) => enqueue("remind", undefined, { delayMs: 1e9 }),
    refuse: ({ db, reject }) => reject("TAKEN", db.names.get("")),
  },
  queries: {
    name: ({ db }) => db.names.get("") ?? "none",
    nameOrReject: ({ db, reject }) => db.names.get("") ?? reject("NOT_FOUND"),
    hasJob: ({ jobs }, id: string) => jobs.get(id) !== undefined,
    revision: ({ revision }) => revision,
  },
  jobs: { remind: async () => undefined },
});

const stale = { consistency: "stale" } as const;

/** `reader` is a follower, or a client that knows only that follower. */
async function start(kind: string) {
  const cluster = await startCluster(profile, { options: { worker: false } });
  const { world, run, nodes } = cluster;
  const [leader, follower] = [cluster.leader(), cluster.follower()];
  const { id } = follower.cluster;
  const system = getSystem(world.process("client", { identity: asClient() }));
  const reader =
    kind === "node" ? follower : connect<typeof profile>({ addresses: [getAddress(id)] }, system);
  await run(reader.queries.name());
  const barrier = vi.spyOn(follower.cluster, "query");
  return {
    ...cluster,
    leader,
    reader,
    /** Counts the follower's reads that needed the leader. */
    countRoundTrips: () =>
      barrier.mock.calls.filter(([, options]) => options?.consistency !== "stale").length,
    /** Cuts the follower off from the other nodes, but not from the client. */
    cutOff() {
      for (const { cluster } of nodes.filter((node) => node !== follower)) {
        world.network.cut(`n${id}`, `n${cluster.id}`);
        world.network.cut(`n${cluster.id}`, `n${id}`);
      }
    },
    /** Gives a read the time to return an old result, and then lets the follower catch up. */
    async healDuring<T>(read: Promise<T>): Promise<T> {
      read.catch(() => undefined);
      await world.runFor(50);
      world.network.heal();
      return run(read);
    },
  };
}

describe.each(["node", "client"])("a causal session on a %s", (kind) => {
  it("reads its write on a lagging follower, where a stale read misses it", async () => {
    const { run, leader, reader, cutOff, healDuring } = await start(kind);
    cutOff();
    const writer = leader.startCausalSession();
    await run(writer.commands.rename("Ada"));
    expect(await run(reader.queries.name(undefined, stale))).toBe("none");
    const { queries } = reader.startCausalSession(writer.token);
    const reads = Promise.all([queries.name(), queries.nameOrReject()]);
    expect(await healDuring(reads)).toEqual(["Ada", "Ada"]);
  });

  it("reads a job that it has enqueued, although the revision is unchanged", async () => {
    const { run, leader, reader, cutOff, healDuring } = await start(kind);
    cutOff();
    const writer = leader.startCausalSession();
    const id = await run(writer.commands.remind());
    const revision = await run(leader.queries.revision());
    expect(await run(reader.queries.revision(undefined, stale))).toBe(revision);
    expect(await run(reader.queries.hasJob(id, stale))).toBe(false);
    expect(await healDuring(reader.startCausalSession(writer.token).queries.hasJob(id))).toBe(true);
  });

  it("never reads less than an earlier query or rejected command has seen", async () => {
    const { run, leader, reader, cutOff, healDuring } = await start(kind);
    const first = reader.startCausalSession();
    await run(first.queries.name());
    cutOff();
    await run(leader.commands.rename("Ada"));
    // The write of another caller is not part of the session yet.
    expect(await run(first.queries.name())).toBe("none");
    const read = leader.startCausalSession(first.token);
    const rejected = leader.startCausalSession(first.token);
    expect(await run(read.queries.name())).toBe("Ada");
    await expect(run(rejected.commands.refuse())).rejects.toHaveProperty("data", "Ada");
    const reads = [read, rejected].map(({ token }) =>
      reader.startCausalSession(token).queries.name(),
    );
    expect(await healDuring(Promise.all(reads))).toEqual(["Ada", "Ada"]);
  });

  it("needs no leader while the follower is current", async () => {
    const { run, world, reader, cutOff, countRoundTrips } = await start(kind);
    const session = reader.startCausalSession();
    await run(session.commands.rename("Ada"));
    await world.runFor(100);
    cutOff();
    for (const { queries } of [session, reader.startCausalSession(session.token)])
      expect(await run(queries.name())).toBe("Ada");
    expect(countRoundTrips()).toBe(0);
  });

  it("replaces a missing, malformed or future token after one linearizable read", async () => {
    const { run, leader, reader, countRoundTrips } = await start(kind);
    const malformed = ["", "junk", "1", "-1.0", "1.2.3", "1.1\n", "9".repeat(5_000)];
    const future = ["9000000000000000.1", "9999999999999999.9999999999999999"];
    for (const [index, token] of [undefined, null, ...malformed, ...future].entries()) {
      await run(leader.commands.rename(`name ${index}`));
      const session = reader.startCausalSession(token);
      expect(session.token).toMatch(/^[\d.]{0,33}$/);
      expect(await run(session.queries.name())).toBe(`name ${index}`);
      await run(session.queries.name());
      await run(reader.startCausalSession(session.token).queries.name());
      expect(countRoundTrips()).toBe(index + 1);
    }
  });

  it("is not delayed by the forged token of another session", async () => {
    const { run, reader, cutOff, healDuring } = await start(kind);
    const honest = reader.startCausalSession();
    await run(honest.queries.name());
    cutOff();
    const forged = reader.startCausalSession("9000000000000000.1").queries.name();
    expect(await run(honest.queries.name(undefined, { timeoutMs: 50 }))).toBe("none");
    expect(await healDuring(forged)).toBe("none");
  });

  it("times out or aborts on a lagging follower, and keeps its token", async () => {
    const { run, world, leader, reader, cutOff, healDuring } = await start(kind);
    cutOff();
    const writer = leader.startCausalSession();
    await run(writer.commands.rename("Ada"));
    const session = reader.startCausalSession(writer.token);
    const startedAt = world.now();
    await expect(run(session.queries.name(undefined, { timeoutMs: 300 }))).rejects.toMatchObject({
      code: "OCTOPII_TIMEOUT",
      outcome: "failed",
    });
    expect(world.now() - startedAt).toBeLessThan(400);
    for (const delayMs of [0, 50]) {
      const controller = new AbortController();
      const read = session.queries.name(undefined, { signal: controller.signal });
      if (delayMs > 0) await world.runFor(delayMs);
      controller.abort("no longer needed");
      await expect(run(read)).rejects.toBe("no longer needed");
    }
    expect(session.token).toBe(writer.token);
    expect(await healDuring(session.queries.name())).toBe("Ada");
  });

  it("rejects a consistency, and a token that is not a string", async () => {
    const { reader } = await start(kind);
    const error = { code: "OCTOPII_INVALID_ARGUMENT" };
    const read = reader.startCausalSession().queries.name(undefined, stale as never);
    await expect(read).rejects.toMatchObject(error);
    expect(() => reader.startCausalSession(1 as never)).toThrow(expect.objectContaining(error));
  });
});

it("continues a session whose writes a restore has discarded", async () => {
  const { run, node, restore } = await startCluster(profile, { size: 1 });
  const before = node(1).startCausalSession();
  await run(before.commands.rename("saved"));
  await run(node(1).backup("/a.backup"));
  for (let count = 0; count < 10; count++) await run(before.commands.rename("lost"));
  await restore("/a.backup", "/restored");
  const barrier = vi.spyOn(node(1).cluster, "query");
  const after = node(1).startCausalSession(before.token);
  expect(await run(after.queries.name())).toBe("saved");
  // A restore skips revisions, so the restored state counts as newer than the token.
  expect(barrier).not.toHaveBeenCalled();
  expect(Number.parseInt(after.token, 10)).toBeGreaterThan(Number.parseInt(before.token, 10));
});

it("continues a session in testStore", async () => {
  await using store = await testStore(profile);
  const session = store.startCausalSession();
  await session.commands.rename("Ada");
  for (const token of [session.token, "9000000000000000.1"])
    expect(await store.startCausalSession(token).queries.name()).toBe("Ada");
});
