// Runs the packed packages of the last release and of the working tree in one cluster.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { beforeAll, expect, it } from "vitest";
import type { BackupHistory } from "../../../packages/extensions/backup/src/index.js";
import { repositoryRoot } from "../../shared/root.js";
import { findBaseline } from "../upgrade/find-baseline.js";
import { installRelease } from "../upgrade/install-release.js";
import { LedgerLoad } from "../upgrade/ledger-load.js";
import { MixedCluster } from "../upgrade/mixed-cluster.js";
import { ReleaseProcess, runCli, startLedger } from "../upgrade/release-process.js";

const baseline = findBaseline(repositoryRoot);
const projects = createSuiteDirectory();
const oldRelease = join(projects, "old");
const newRelease = join(projects, "new");

beforeAll(async () => {
  await installRelease(oldRelease, baseline.commit);
  await installRelease(newRelease);
}, 1_200_000);

it.for(["typed", "store", "lmdb"])(
  `upgrades the %s ledger from ${baseline.name} under load`,
  { timeout: 600_000 },
  async (kind) => {
    const { root, members, addresses } = await createRealCluster();
    const oldClient = new ReleaseProcess(oldRelease, "client");
    const newClient = new ReleaseProcess(newRelease, "client");
    const secret = await oldClient.call<string>("createSecret", { cluster: "test" });
    const destination = join(root, "continuous");
    mkdirSync(destination);
    const load = new LedgerLoad();
    const cluster = new MixedCluster({ kind, root, members, secret, backup: destination }, load);

    async function runPhase(name: string, change: () => Promise<unknown>): Promise<void> {
      console.log(`Phase: ${name}, after ${load.acknowledgedRows} rows`);
      await change();
      await load.expectProgress();
      await cluster.verify();
    }

    /**
     * Kills a leader while both clients and a follower have many commands in flight. Returns the
     * positions of the commands of the new client and of the follower, each in call order.
     */
    async function crashDuringBursts(leader: number, follower: number): Promise<number[][]> {
      const callers = [oldClient, newClient, cluster.getNode(follower)];
      // The bursts queue behind these commands, so the first response arrives in the midst of them.
      const firsts = callers.map((caller) => load.append(caller));
      const bursts = Promise.all(callers.map((caller) => load.appendEach(caller, 200)));
      const crash = Promise.race(firsts).then(() => cluster.stop(leader, "kill"));
      const [positions] = await Promise.all([bursts, crash, ...firsts]);
      return positions.slice(1);
    }

    async function expectRestore(backup: string, rows: number): Promise<void> {
      const target = await createRealCluster({ size: 1 });
      const directory = join(target.root, "data");
      const options = { cluster: "test", id: 1, members: target.members, directory, secret };
      const config = join(target.root, "config.json");
      writeFileSync(config, JSON.stringify(options));
      const { code, output } = await runCli(newRelease, "restore", backup, "--config", config);
      expect(code, output).toBe(0);
      const node = await startLedger(newRelease, kind, options);
      await load.expectRows(node, rows);
      expect((await node.getStatus()).clusterVersion).toBe(2);
      expect(await node.call("append", [{}])).toBeGreaterThanOrEqual(rows);
      if (load.hasKey) await load.appendWithKey(node);
      await node.close();
    }

    async function expectContinuousRestore(): Promise<void> {
      const rows = load.acknowledgedRows;
      const now = Date.now();
      await load.waitFor("the continuous backup", async () => {
        const [history] = await newClient.call<BackupHistory[]>("listBackups", { destination });
        return history !== undefined && history.completeAt > now;
      });
      await expectRestore(destination, rows);
    }

    await runPhase("all nodes are old", async () => {
      await Promise.all(members.map(({ id }) => cluster.start(id, oldRelease)));
      for (let batch = 0; batch < 20; batch++) await load.append(cluster.getNode(1), 500);
      for (const client of [oldClient, newClient]) {
        await client.call("connect", kind, addresses, secret);
        await client.expectOwnRelease();
        load.addClient(client);
      }
    });
    await runPhase("the new release restores the old backups", async () => {
      const file = join(root, "old.backup");
      const rows = load.acknowledgedRows;
      await cluster.getNode(1).call("callNode", "backup", file);
      await expectRestore(file, rows);
      await expectContinuousRestore();
    });
    await runPhase("node 1 is upgraded", async () => {
      await cluster.stop(1, "close");
      await cluster.start(1, newRelease);
    });
    await runPhase("old sends a snapshot to new", () => cluster.restartFromSnapshot(1, newRelease));
    await runPhase("new leads and crashes, and old receives the resent calls", async () => {
      await cluster.lead(1);
      await cluster.verify();
      await crashDuringBursts(1, 2);
      await cluster.start(1, newRelease);
    });
    await runPhase("node 2 is upgraded while it leads", async () => {
      await cluster.lead(2);
      await cluster.stop(2, "close");
      await cluster.start(2, newRelease);
    });
    await runPhase("new sends a snapshot to old", () => cluster.restartFromSnapshot(3, oldRelease));
    await runPhase("old leads and crashes, and new receives its calls and directory", async () => {
      await cluster.lead(3);
      await cluster.verify();
      await crashDuringBursts(3, 1);
      // The leader checks the versions four times a second.
      await sleep(1_000);
      expect(await cluster.listVersions()).toEqual([1, 1]);
      // An old member would not record the key.
      if (kind === "typed")
        await expect(load.appendWithKey(cluster.getNode(1), 3_000)).rejects.toThrow(
          "cluster version 2",
        );
      await cluster.start(3, newRelease);
    });
    await runPhase("the version rises, and the old client continues", () =>
      load.waitFor("version 2", async () => (await cluster.listVersions()).join() === "2,2,2"),
    );
    await runPhase("a leader of the new version crashes under both clients", async () => {
      await cluster.lead(2);
      if (kind === "typed") await load.appendWithKey(newClient);
      const bursts = await crashDuringBursts(2, 1);
      if (kind === "typed") await load.appendWithKey(cluster.getNode(1));
      // A store does not order concurrent commands.
      for (const positions of kind === "typed" ? bursts : [])
        expect(positions).toEqual(positions.toSorted((a, b) => a - b));
      await cluster.start(2, newRelease);
    });
    await runPhase("an old member is refused", async () => {
      await cluster.stop(3, "close");
      await cluster.expectRefusal(3, oldRelease);
      await cluster.start(3, newRelease);
    });

    await load.stop();
    expect(await oldClient.call("count")).toBe(load.acknowledgedRows);
    // By now, leaders of both releases have continued each other's uploads.
    await expectContinuousRestore();
  },
);
