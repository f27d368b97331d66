import { createClient, keyValueClient, keyValueStore, verifyBackup } from "@octopii/core";
import { asClient, createCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { continuousBackup, downloadHistory } from "../src/index.ts";
import { start } from "./support/start-cluster.ts";

const transport = { idleTimeoutMs: 10_000 };

it("dates no write too early on a follower that resumes", async () => {
  const cluster = await start({ maxLagMs: 20_000 }, {}, { seed: 41, transport });
  const { world } = cluster;
  await cluster.write(1);
  await world.runFor(20_000);
  const { id } = cluster.follower();
  cluster.getProcess(id).pause();
  await world.runFor(4_000);
  await cluster.replay();
  const time = cluster.now();
  await world.runFor(540);
  await cluster.run(keyValueClient(cluster.leader()).put("mistake", Uint8Array.of(1)));
  cluster.getProcess(id).resume();
  await world.runFor(1_000);
  await cluster.run(cluster.leader().transferLeadership(id));
  await world.runFor(30_000);
  // The follower knows only that the write happened during its pause.
  await expect(cluster.replay({ time })).rejects.toThrow("Select a revision");
  expect((await cluster.replay({ time: time + 1_000 })).rows.has("mistake")).toBe(true);
});

describe.each(["backup", "downloadHistory"])("%s() of a client", (call) => {
  /** Pauses the serving member once the client has received the first bytes. */
  async function startTransfer(pauseMs: number) {
    const cluster = createCluster(keyValueStore, {
      simulation: { transport },
      dependencies: { continuousBackup },
    });
    await cluster.start();
    const leader = await cluster.agreeOnLeader();
    for (let at = 0; at < 8; at++)
      await cluster.run(keyValueClient(leader).put(`${at}`, new Uint8Array(900_000)));
    const host = cluster.world.process("client", { identity: asClient("admin") });
    const { clock, scheduler, random, fileSystem } = host;
    const addresses = leader.membership().map(({ address }) => address as string);
    const dependencies = { transport: host.transport, clock, scheduler, random, fileSystem };
    const client = createClient({ addresses }, dependencies);
    let hasProgress = false;
    const onProgress = () => (hasProgress = true);
    const transfer = (): Promise<unknown> =>
      call === "backup"
        ? client.backup("/copy", { onProgress }).then(() => verifyBackup("/copy", host))
        : downloadHistory(client, `/copy-${random.uint32()}`, {}, host);
    await cluster.run(keyValueClient(client).get("none"));
    await cluster.world.runFor(1_000);
    const member = cluster.getProcess(addresses.indexOf(client.preferredAddress as string) + 1);
    const done = transfer();
    await cluster.world.runUntil(() => (call === "backup" ? hasProgress : host.disk.fileCount > 0));
    member.pause();
    void cluster.sleep(pauseMs).then(() => member.resume());
    return { cluster, done, transfer };
  }

  it("waits for a member that pauses", async () => {
    const { cluster, done } = await startTransfer(3_000);
    const pausedAt = cluster.world.now();
    await cluster.run(done);
    expect(cluster.world.now() - pausedAt).toBeGreaterThan(3_000);
  });

  it("says what to do if the member never resumes", async () => {
    const { cluster, done, transfer } = await startTransfer(3_600_000);
    await expect(cluster.run(done)).rejects.toMatchObject({
      code: "OCTOPII_UNAVAILABLE",
      message: expect.stringContaining("Run the backup again"),
    });
    await cluster.run(transfer());
  });
});
