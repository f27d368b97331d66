// Runs the packed packages of the last release and of the working tree in one cluster.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { createSuiteDirectory } from "@octopii/test-helpers/temporary-directory";
import { beforeAll, expect, it } from "vitest";
import type { BackupHistory } from "../../../packages/extensions/backup/src/index.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { FileLoad } from "../upgrade/file-load.ts";
import { findBaseline } from "../upgrade/find-baseline.ts";
import { installRelease } from "../upgrade/install-release.ts";
import { LedgerLoad } from "../upgrade/ledger-load.ts";
import { MixedCluster } from "../upgrade/mixed-cluster.ts";
import { expectNewValues } from "../upgrade/new-values.ts";
import { ReleaseProcess, runCli, startLedger } from "../upgrade/release-process.ts";

/** A backup, and the number of rows that had been acknowledged before it was taken. */
interface Moment {
  readonly backup: string;
  readonly rows: number;
}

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
    const files = new FileLoad();
    const cluster = new MixedCluster({ kind, root, members, secret, backup: destination }, load);

    async function runPhase(name: string, change: () => Promise<unknown>): Promise<void> {
      console.log(`Phase: ${name}, after ${load.acknowledgedRows} rows`);
      await change();
      await load.expectProgress();
      await cluster.verify();
    }

    /** Files do not depend on the state machine, so one ledger has them. */
    async function exchangeFiles(callers = [oldClient, newClient, ...cluster.nodes]) {
      if (kind === "typed") await files.exchange(callers);
    }

    /** Kills a leader while the clients and a follower have many commands in flight. */
    async function crashDuringBursts(leader: number, follower: number): Promise<void> {
      // This client has yet to open its session.
      const freshClient = new ReleaseProcess(oldRelease, "fresh client");
      await freshClient.call("connect", kind, addresses, secret);
      const callers = [freshClient, oldClient, newClient, cluster.getNode(follower)];
      // The bursts queue behind these commands, so the first response arrives in the midst of them.
      const firsts = callers.map((caller) => load.append(caller));
      const bursts = Promise.all(callers.map((caller) => load.appendEach(caller, 200)));
      const crash = Promise.race(firsts).then(() => cluster.stop(leader, "kill"));
      const [positions] = await Promise.all([bursts, crash, ...firsts]);
      await freshClient.close();
      // A store does not order concurrent commands.
      for (const [at, burst] of kind === "typed" ? positions.entries() : [])
        expect(burst, callers[at]?.name).toEqual(burst.toSorted((a, b) => a - b));
    }

    /** Restores a cluster of one node, which can read no file from a peer. */
    async function restore(release: string, backup: string) {
      const target = await createRealCluster({ size: 1 });
      const directory = join(target.root, "data");
      const options = { cluster: "test", id: 1, members: target.members, directory, secret };
      const config = join(target.root, "config.json");
      writeFileSync(config, JSON.stringify(options));
      return { options, ...(await runCli(release, "restore", backup, "--config", config)) };
    }

    /** @param restorer - The release that writes the directory, on which the new one starts. */
    async function expectRestore(restorer: string, { backup, rows }: Moment): Promise<void> {
      const { options, code, output } = await restore(restorer, backup);
      expect(code, output).toBe(0);
      const node = await startLedger(newRelease, kind, options);
      await load.expectRows(node, rows);
      await files.expectFiles(node);
      await load.waitFor("version 4", async () => (await node.getStatus()).clusterVersion === 4);
      expect(await node.call("append", [{}])).toBeGreaterThanOrEqual(rows);
      if (load.hasKey) await load.appendWithKey(node);
      await node.close();
    }

    async function takeBackup(id: number): Promise<Moment> {
      const rows = load.acknowledgedRows;
      const backup = join(root, `${rows}.backup`);
      await cluster.getNode(id).call("callNode", "backup", backup);
      return { backup, rows };
    }

    async function waitForContinuousBackup(): Promise<Moment> {
      const rows = load.acknowledgedRows;
      const now = Date.now();
      await load.waitFor("the continuous backup", async () => {
        const [history] = await newClient.call<BackupHistory[]>("listBackups", { destination });
        return history !== undefined && history.completeAt > now;
      });
      return { backup: destination, rows };
    }

    await runPhase("all nodes are old", async () => {
      await Promise.all(members.map(({ id }) => cluster.start(id, oldRelease)));
      for (let batch = 0; batch < 20; batch++) await load.append(cluster.getNode(1), 500);
      for (const client of [oldClient, newClient]) {
        await client.call("connect", kind, addresses, secret);
        await client.expectOwnRelease();
        load.addClient(client);
      }
      if (kind === "typed") await load.appendWithKey(oldClient);
      await exchangeFiles([oldClient, newClient]);
    });
    await runPhase("the new release restores the old backups", async () => {
      await expectRestore(newRelease, await takeBackup(1));
      await expectRestore(newRelease, await waitForContinuousBackup());
    });
    await runPhase("node 1 is upgraded", async () => {
      await cluster.stop(1, "close");
      await cluster.start(1, newRelease);
    });
    await runPhase("old sends a snapshot to new", () => cluster.restartFromSnapshot(1, newRelease));
    await runPhase("new leads, and old restores its backups", async () => {
      await cluster.lead(1);
      await expectNewValues([oldClient, newClient, ...cluster.nodes]);
      await exchangeFiles();
      if (kind !== "typed") await files.expectNoUploads(cluster.getNode(1), [2, 3]);
      await expectRestore(oldRelease, await takeBackup(1));
      await expectRestore(oldRelease, await waitForContinuousBackup());
    });
    await runPhase("new crashes, and old receives its calls and directory", async () => {
      await cluster.lead(1);
      await crashDuringBursts(1, 2);
      await cluster.start(1, oldRelease);
      await files.expectFiles(cluster.getNode(1));
    });
    await runPhase("node 1 is upgraded again, and node 2 while it leads", async () => {
      await cluster.stop(1, "close");
      await cluster.start(1, newRelease);
      await cluster.lead(2);
      await cluster.stop(2, "close");
      await cluster.start(2, newRelease);
    });
    await runPhase("new sends a snapshot to old", () => cluster.restartFromSnapshot(3, oldRelease));
    await runPhase("old leads and crashes, and new receives its calls and directory", async () => {
      await cluster.lead(3);
      await expectNewValues([oldClient, newClient, ...cluster.nodes]);
      await exchangeFiles();
      if (kind !== "typed") await files.expectNoUploads(cluster.getNode(1), [3]);
      await cluster.verify();
      expect(await cluster.listVersions()).toEqual([3, 3, 3]);
      await crashDuringBursts(3, 1);
      // The leader checks the versions four times a second.
      await sleep(1_000);
      expect(await cluster.listVersions()).toEqual([3, 3]);
      await cluster.start(3, newRelease);
    });
    await runPhase("the version rises, and the old client continues", async () => {
      await load.waitFor(
        "version 4",
        async () => (await cluster.listVersions()).join() === "4,4,4",
      );
      await expectNewValues([oldClient, newClient]);
      if (kind !== "typed") await files.expectUploads(cluster.nodes, oldClient);
      await exchangeFiles();
    });
    await runPhase("a leader of the new version crashes under both clients", async () => {
      await cluster.lead(2);
      if (kind === "typed") await load.appendWithKey(newClient);
      await crashDuringBursts(2, 1);
      if (kind === "typed") await load.appendWithKey(cluster.getNode(1));
      await cluster.start(2, newRelease);
    });
    await runPhase("the old release refuses the directory and the backups", async () => {
      await cluster.stop(3, "close");
      await cluster.expectRefusal(3, oldRelease);
      await cluster.start(3, newRelease);
      for (const { backup } of [await takeBackup(1), await waitForContinuousBackup()]) {
        const { code, output } = await restore(oldRelease, backup);
        expect(code, output).not.toBe(0);
        expect(output).toMatch(/format \d, but this release reads format \d/);
      }
    });

    await load.stop();
    expect(await oldClient.call("count")).toBe(load.acknowledgedRows);
    await files.expectFiles(oldClient);
    // By now, leaders of both releases have continued each other's uploads.
    await expectRestore(newRelease, await waitForContinuousBackup());
  },
);

it("stops 0.1.0 at the cursor of a migration with rows", { timeout: 300_000 }, async ({ skip }) => {
  skip(!baseline.commit.startsWith("0b865103"), "Later releases understand that cursor.");
  const { root, members } = await createRealCluster();
  const client = new ReleaseProcess(oldRelease, "client");
  const secret = await client.call<string>("createSecret", { cluster: "test" });

  /** Node 3 stays down after the first run, which keeps the cluster at a version of 0.1.0. */
  async function run(
    release: string,
    kind: string,
    use: (node: ReleaseProcess) => Promise<unknown>,
    ids = [1, 2],
  ): Promise<void> {
    const shared = { cluster: "test", members, secret };
    const start = (id: number) =>
      startLedger(release, kind, { ...shared, id, directory: join(root, `n${id}`) });
    const nodes = await Promise.all(ids.map(start));
    await use(nodes[0] as ReleaseProcess);
    await Promise.all(nodes.map((node) => node.kill()));
  }

  // One step converts at most 500 rows, so the first one commits, and a later one fails.
  const rows = Array.from({ length: 600 }, (_, at) => ({ amount: at + 1, isBroken: at === 550 }));
  await run(oldRelease, "store", (node) => node.call("append", rows), [1, 2, 3]);
  await run(newRelease, "store with failing rows", (node) =>
    expect(node.call("count")).rejects.toThrow("OCTOPII_STORE_MIGRATION_FAILED"),
  );
  // These functions have no bug. 0.1.0 fails when it reads the marker as its own progress, of which
  // a last step needs other fields than an earlier one.
  for (const kind of ["store with many steps", "store with one step"])
    await run(oldRelease, kind, (node) =>
      expect(node.call("count")).rejects.toThrow(/OCTOPII_STORE_MIGRATION_FAILED.*is not iterable/),
    );
  await run(newRelease, "store with rows", async (node) => {
    const converted = rows.map(({ amount }) => ({ amount: 100 * amount }));
    expect(await node.call("readReplica")).toEqual(converted);
  });
});
