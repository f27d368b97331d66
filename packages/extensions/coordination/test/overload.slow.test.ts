import { defineStore, type Store, table } from "@octopii/store";
import { makeBlockable } from "@octopii/test-helpers/make-blockable";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { coordination, createCoordinator } from "../src/index.ts";
import { connectCoordinator } from "./connect-coordinator.ts";

/** Simulates the time that handlers take on the leader. */
let blockLeader: (ms: number) => void;
const app = defineStore({
  name: "app",
  include: [coordination()],
  tables: { rows: table<number>() },
  commands: {
    work({ db }, { costMs }: { costMs: number; padding?: Uint8Array }) {
      blockLeader(costMs);
      db.rows.set("last", costMs);
    },
  },
});

const padding = new Uint8Array(1024 * 1024);
const floods = {
  "more commands than it accepts": { count: 100_001, input: { costMs: 1 }, isOneBatchEach: false },
  "more batches than a connection carries": {
    count: 5_000,
    input: { costMs: 10 },
    isOneBatchEach: true,
  },
  "large commands": { count: 80, input: { costMs: 0, padding }, isOneBatchEach: false },
};

describe.each(["leader", "follower", "client"])("a %s with a backlog", (kind) => {
  it.each(Object.entries(floods))(
    "keeps, releases and expires locks on time: %s",
    async (_name, { count, input, isOneBatchEach }) => {
      // A resumed process runs its events in random order, so one can miss several turns in a row.
      // With a short election timeout, that would depose the leader and extend the leases.
      const cluster = await startCluster(app, { options: { tickMs: 100 } });
      const { run, world, leader, follower } = cluster;
      const { term } = leader().cluster.status();
      const node = kind === "leader" ? leader() : follower();
      const client = connectCoordinator(world, "a");
      const store = kind === "client" ? (client.store as unknown as Store<typeof app>) : node;
      const { clock, scheduler } = world.process(`n${node.cluster.id}`);
      const busy = kind === "client" ? client : createCoordinator(node, { clock, scheduler });
      const [lost, idle] = [connectCoordinator(world, "lost"), connectCoordinator(world, "idle")];
      const kept = await run(busy.lock("kept", { ttlMs: 1_500 }));
      await run(lost.lock("expired", { ttlMs: 1_500 }));
      const grantedAt = (name: string) => idle.lock(name).then(() => world.now());
      const [released, expired] = [grantedAt("kept"), grantedAt("expired")];
      await world.runFor(100);

      blockLeader = makeBlockable(world, `n${leader().cluster.id}`);
      if ("padding" in input) world.network.configure({ bytesPerSecond: 20_000_000 });
      let done = 0;
      const onDone = (): number => done++;
      for (let i = 0; i < count; i++) {
        // Calls with different timeouts never share a batch.
        const timeoutMs = 600_000 + (isOneBatchEach ? i : 0);
        store.commands.work(input, { timeoutMs }).then(onDone, () => undefined);
      }
      lost.process.crash();
      const startedAt = world.now();
      expect((await run(expired)) - startedAt).toBeLessThan(2_000);
      await world.runUntil(startedAt + 2_500);
      kept.assertHeld();
      await run(kept.release());
      expect((await run(released)) - startedAt).toBeLessThan(3_200);
      expect(leader().cluster.status().term).toBe(term);
      expect(done).toBeGreaterThan(10);
      if (kind !== "leader" || !("padding" in input)) expect(done).toBeLessThan(count);
    },
  );
});
