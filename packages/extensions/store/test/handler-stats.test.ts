import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { connectAdmin } from "../src/admin.ts";
import { defineStore } from "../src/index.ts";

const anything = {
  "~standard": { version: 1, vendor: "test", validate: (value: unknown) => ({ value }) },
} as const;

it("counts the calls, failures and durations of each handler on every member", async () => {
  const store = defineStore({
    name: "stats",
    commands: {
      work({ reject }, input: number | "reject" | "throw") {
        if (input === "throw") throw new Error("broken");
        if (input === "reject") return reject("NO");
        spentMs += input;
        return undefined;
      },
      later: ({ schedule }) => schedule({ key: "a", afterMs: 0 }, "work", 30),
      joint: {
        input: anything,
        run: () => 0,
        runAll(_context: unknown, inputs: unknown[]) {
          spentMs += 2;
          return inputs.map(() => 0);
        },
      },
      unused: () => undefined,
    },
    queries: { work: () => 1 },
  });
  let spentMs = 0;
  let getTime = () => 0;
  const clock = { now: () => getTime() + spentMs, wallTime: () => 1e12 + getTime() };
  const cluster = await startCluster(store, { dependencies: { clock } });
  const { world, run, nodes } = cluster;
  const identity = { name: "ada", cluster: "test", nodeId: null, role: "read-only" } as const;
  const { clock: own, scheduler, random, transport } = world.process("ada", { identity });
  const startedAt = own.now();
  getTime = () => Math.floor(own.now() - startedAt);
  const [leader, follower] = [cluster.leader(), cluster.follower()];
  for (const input of [0, 1, 3, "reject", "reject", "throw"] as const)
    await run(follower.commands.work(input).catch(() => undefined));
  await run(Promise.all([1, 2, 3, 4].map((input) => leader.commands.joint(input))));
  await run(Promise.all([leader.commands.later(), follower.queries.work()]));
  await world.runFor(200);
  const down = nodes.find((node) => node !== leader && node !== follower) as typeof leader;
  await run(down.close());

  const addresses = [`n${follower.cluster.id}:7000`];
  const admin = connectAdmin({ addresses }, { clock: own, scheduler, random, transport });
  const stats = await run(admin.handlerStats());
  const [onLeader, onFollower, onDown] = [leader, follower, down].map((node) =>
    stats.nodes.find(({ id }) => id === node.cluster.id),
  );
  expect(stats.boundsMs).toEqual([0.05, 0.25, 1, 5, 25, 100, 500]);
  const buckets = [4, 0, 1, 1, 0, 1, 0, 0];
  expect(onLeader?.handlers).toMatchObject([
    { kind: "command", name: "work", calls: 7, errors: 1, rejections: 2, durationMs: 34, buckets },
    { name: "later", calls: 1 },
    { name: "joint", calls: 4, durationMs: 2, buckets: [0, 0, 4, 0, 0, 0, 0, 0] },
  ]);
  expect(onFollower?.handlers).toMatchObject([{ kind: "query", name: "work", calls: 1 }]);
  expect(onDown).toEqual({ id: down.cluster.id, handlers: undefined });
});
