import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import type { Member } from "../../../packages/core/src/index.ts";
import type { LedgerLoad } from "./ledger-load.ts";
import { type ReleaseProcess, startLedger } from "./release-process.ts";

interface Settings {
  readonly kind: string;
  readonly root: string;
  readonly members: readonly Member[];
  readonly secret: string;
  readonly backup: string;
}

/** A busy or full machine raises these alarms with any release. */
const toleratedAlarms = ["overloaded", "stalled", "snapshotSlow", "backupLate", "memoryLow"];

/** The nodes of a real cluster, each of which may run another release. */
export class MixedCluster {
  readonly #settings: Settings;
  readonly #load: LedgerLoad;
  readonly #running = new Map<number, ReleaseProcess>();

  constructor(settings: Settings, load: LedgerLoad) {
    this.#settings = settings;
    this.#load = load;
  }

  getNode(id: number): ReleaseProcess {
    const node = this.#running.get(id);
    if (node === undefined) throw new Error(`Node ${id} is not running.`);
    return node;
  }

  get nodes(): ReleaseProcess[] {
    return [...this.#running.values()];
  }

  async start(id: number, project: string): Promise<void> {
    const { kind, root, ...shared } = this.#settings;
    const directory = join(root, `n${id}`);
    // By default, a node would have to miss 10,000 entries before it needs a snapshot.
    const options = { ...shared, cluster: "test", id, directory, trailingEntries: 0 };
    this.#running.set(id, await startLedger(project, kind, options));
  }

  /** Stops a node, and waits until the clients have progressed without it. */
  async stop(id: number, how: "close" | "kill"): Promise<void> {
    await this.getNode(id)[how]();
    this.#running.delete(id);
    await this.#load.expectProgress();
  }

  /** Waits until the clients have progressed within one term of this leader. */
  async lead(id: number): Promise<void> {
    const node = this.getNode(id);
    await this.#load.waitFor(`the ${node.name} to lead`, async () => {
      const before = await node.getStatus();
      if (before.role !== "leader") {
        // A transfer has one election timeout, which a busy machine can exceed.
        await node.call("callNode", "transferLeadership", id).catch(console.log);
        return false;
      }
      await this.#load.expectProgress();
      return (await node.getStatus()).term === before.term;
    });
  }

  /**
   * Restarts a node after both of its peers have compacted entries that it lacks. It can then catch
   * up only from a snapshot that one of them has written and sent.
   */
  async restartFromSnapshot(id: number, project: string): Promise<void> {
    await this.stop(id, "close");
    const peers = [...this.#running.values()];
    const statuses = await Promise.all(peers.map((peer) => peer.getStatus()));
    // The clients have written since the node stopped, so it does not have this entry.
    const missed = Math.max(...statuses.map(({ commitIndex }) => commitIndex));
    for (const peer of peers)
      await this.#load.waitFor(`the ${peer.name} to compact its log`, async () => {
        if ((await peer.getStatus()).compactedIndex >= missed) return true;
        await peer.call("callNode", "snapshot");
        return false;
      });
    await this.start(id, project);
    const node = this.getNode(id);
    await this.#load.waitFor(`the ${node.name} to install a snapshot`, async () => {
      await this.#expectHealthy(id);
      const { snapshotIndex, appliedIndex } = await node.getStatus();
      return Math.min(snapshotIndex, appliedIndex) >= missed;
    });
  }

  /** Checks every replica. Do so after each step, because a later snapshot would hide damage. */
  async verify(): Promise<void> {
    for (const [id, node] of this.#running) {
      // Clients call the leader, so only this command makes a follower forward one.
      await this.#load.append(node);
      await this.#load.expectRows(node);
      await this.#expectHealthy(id);
    }
  }

  async listVersions(): Promise<number[]> {
    const statuses = await Promise.all([...this.#running.values()].map((node) => node.getStatus()));
    return statuses.flatMap(({ clusterVersion }) => clusterVersion ?? []);
  }

  /** Checks that a stopped member can return with an old release neither with nor without data. */
  async expectRefusal(id: number, project: string): Promise<void> {
    await expect(this.start(id, project)).rejects.toThrow(
      "belongs to a cluster of version 4, but this release supports version 3",
    );
    const { kind, root, ...shared } = this.#settings;
    const options = { ...shared, cluster: "test", id, directory: join(root, "empty") };
    const empty = await startLedger(project, kind, options);
    await this.#load.waitFor(`the refusal of the ${empty.name}`, () =>
      [...this.#running.values()].every(({ stderr }) => stderr.includes("too old for the cluster")),
    );
    await this.#load.waitFor(`the ${empty.name} to name the cause`, async () => {
      const { members } = await empty.getStatus();
      const causes = `${empty.stderr} ${members.map((one) => one.connectionError)}`;
      return causes.includes("too old for the cluster");
    });
    expect((await empty.getStatus()).lastIndex).toBe(0);
    await empty.kill();
  }

  async #expectHealthy(id: number): Promise<void> {
    const node = this.getNode(id);
    const { role, alarms } = await node.getStatus();
    const health = {
      isStopped: role === "stopped",
      alarms: alarms.filter(({ type }) => !toleratedAlarms.includes(type)),
      // A node that cannot read its files moves them aside, and gets correct rows from the leader.
      hasQuarantine: existsSync(join(this.#settings.root, `n${id}`, "quarantine")),
    };
    expect(health, node.name).toEqual({ isStopped: false, alarms: [], hasQuarantine: false });
  }
}
