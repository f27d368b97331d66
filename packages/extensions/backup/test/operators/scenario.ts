import { hideRaftLimits, sleep } from "@octopii/common";
import { type Node, recoverCluster, restoreBackup } from "@octopii/core";
import { MemoryDestination, sendThrough } from "@octopii/test-helpers/memory-destination";
import { createSimulation, type DiskImage, type SimulatedProcess } from "@octopii/testing";
import { expect } from "vitest";
import type { BackupDestination } from "../../src/index.ts";
import { BackupChecker, retentionMs } from "./backup-checker.ts";
import { Site } from "./site.ts";

const stepCount = 40;
const maxRunningSites = 3;
/** Longer than a request's retries and the delay of an alarm together. */
const settleMs = 60_000;

const ignore = (): void => undefined;

/** Returns the cluster that must continue a destination's history without a claim, if any. */
function findContinuer({ last, hasDeletions }: BackupChecker): Site | undefined {
  // A cluster counts as an owner only after its first head is stored. If it crashes during its
  // first claim and restarts without the share, it backs up locally. Its empty history on the
  // share then needs a new claim.
  const hasMoved =
    last?.head.last === 0 && last.site.localDestinations.some(({ objects }) => objects.size > 0);
  const mayContinue = !hasDeletions && !hasMoved && last?.key === last?.site.backup.publicKey;
  return mayContinue ? last?.site : undefined;
}

/**
 * One seed: clusters share a destination, while an operator acts at random and requests fail. With
 * `perNode`, each node ID has a destination, which the clusters' members with that ID share.
 */
export class Scenario {
  /** What the operator did, to explain a failure. */
  readonly steps: string[] = [];
  readonly #world;
  readonly #random;
  readonly #operator: SimulatedProcess;
  /** The shared destination, or those of the nodes 1 to 3. */
  readonly #checkers: BackupChecker[];
  readonly #isPerNode: boolean;
  readonly #volumes: { site: Site; timeline: Site["timeline"]; images: DiskImage[] }[] = [];
  #sites: Site[] = [];
  #count = 0;
  /** Of 100 requests, how many are slow or fail. */
  #faultRate: number;
  #violation: unknown;
  readonly #hasFiles: boolean;

  constructor(seed: number, isPerNode = false) {
    this.#world = createSimulation({ seed, transport: { idleTimeoutMs: 3_000 } });
    this.#random = this.#world.random.fork("operator");
    this.#operator = this.#world.process("operator");
    this.#isPerNode = isPerNode;
    const nodes = isPerNode ? [1, 2, 3] : [undefined];
    this.#checkers = nodes.map((node) => new BackupChecker(this.#operator, node));
    this.#faultRate = this.#random.pick([0, 5, 25]);
    this.#hasFiles = seed % 2 === 0;
  }

  async run(): Promise<void> {
    const random = this.#random;
    const first = this.#addSite(this.#isPerNode ? [1, 2, 3] : random.pick([[1], [1], [1, 2, 3]]));
    this.#startAll(first);
    await this.#work(random.pick([0, 3_000, 3_000]));
    // Each seed has only some kinds of action, so that those occur often.
    const all = { ...this.#actions, ...(this.#isPerNode && this.#perNodeActions) };
    const actions = Object.entries(all).filter(() => random.chance(1, 2));
    for (let step = 0; step < stepCount; step++) {
      await this.#work(random.pick([50, 500, 2_000, 6_000]));
      const site = random.pick(this.#sites);
      if (actions.length > 0 && random.chance(2, 3)) {
        const [name, act] = random.pick(actions);
        this.steps.push(`${Math.round(this.#world.now())} ms, ${site.name}: ${name}`);
        await act(site, random.pick(site.ids));
      }
      const owner = this.#pickChecker().last?.site;
      if (owner && !this.#sites.includes(owner) && random.chance(1, 4)) await this.#repair();
      if (random.chance(1, 2)) void this.#restoreAny().catch(this.#violate);
      // A member's own times are doubtful after most faults, so every step tries one.
      if (this.#isPerNode) await this.#await(this.#restoreAny({ time: this.#pickTime() }));
      await this.#await(this.#pickChecker().checkRetention(2));
    }
    await this.#checkLiveness();
  }

  readonly #actions: Record<string, (site: Site, id: number) => unknown> = {
    "cut the power": (site, id) => site.start(id),
    "close a node": (site, id) => void site.nodes.get(id)?.close().catch(ignore),
    "start the stopped nodes": (site) => this.#startAll(site),
    "pause a node": (site, id) => {
      const process = site.getProcess(id);
      process.pause();
      void this.#sleep(this.#random.pick([1_000, 8_000, 40_000])).then(() => process.resume());
    },
    "isolate the leader": (site, id) => {
      const fault = this.#world.network.isolate(site.getProcess(site.leader?.id ?? id).name);
      void this.#sleep(15_000).then(() => fault.heal());
    },
    "compact the log": (site, id) => void site.nodes.get(id)?.snapshot().catch(ignore),
    "start a copy of the volumes": (site) => {
      const images = site.ids.map((id) => site.getProcess(id).disk.durableImage());
      this.#volumes.push({ site, timeline: [...site.timeline], images });
      const volume = this.#random.pick(this.#volumes.slice(-2));
      const copy = this.#addSite(volume.site.ids, volume.images);
      copy.timeline = [...volume.timeline];
      copy.backup = volume.site.backup;
      this.#startAll(copy);
    },
    "restore into a second cluster": () => this.#startRestored(this.#restoreAny()),
    "start empty": (site) => {
      const empty = this.#addSite([1]);
      empty.backup = site.backup;
      this.#startAll(empty);
    },
    "lose a disk": (site) => {
      if (site.ids.length === 1) {
        this.#retire(site);
        this.#actions["start empty"]?.(site, 1);
        return;
      }
      // Always the same member, so that a majority keeps its data.
      site.crash(3);
      site.getProcess(3).disk.restore(new Map());
      site.start(3);
    },
    recover: async (old, id) => {
      for (const checker of this.#checkers) checker.mayLoseFiles = true;
      const site = this.#addSite([id], [old.getProcess(id).disk.durableImage()]);
      if (this.#random.chance(1, 2)) this.#retire(old);
      await this.#await(recoverCluster(site.getOptions(id), site.getProcess(id)).catch(ignore));
      this.#startAll(site);
    },
    "change the key": (site, id) => {
      const key = this.#random.pick([undefined, "age1a", "age1b"]);
      site.backup = { ...site.backup, publicKey: key, privateKey: key };
      site.start(id);
    },
    "change a clock": (site) => {
      for (const checker of this.#checkers) checker.areTimesRight &&= site.ids.length > 1;
      const days = this.#random.pick([-400, -0.001, 0.001, 400]);
      site.getProcess(site.ids[0] as number).stepWallClock(days * 86_400_000);
    },
    "start without the share": (site, id) => {
      site.isUnmounted = true;
      site.start(id);
      site.isUnmounted = false;
    },
    "delete an object": () => {
      const checker = this.#pickChecker();
      const { objects } = checker.stored;
      const name = this.#random.pick([
        "head",
        ...[...objects.keys()].slice(-this.#random.pick([4, 100])),
      ]);
      this.steps.push(`deleted ${name}`);
      checker.deleteObject(name);
    },
    claim: (site) => void this.#claim(site)?.catch(ignore),
    "fail all requests": () => {
      const rate = this.#faultRate;
      if (rate === 100) return;
      this.#faultRate = 100;
      void this.#sleep(20_000).then(() => (this.#faultRate &&= rate));
    },
  };

  readonly #perNodeActions: Record<string, (site: Site, id: number) => unknown> = {
    "crash a node for a while": (site, id) => site.crash(id),
    "isolate a node": (site, id) => {
      const fault = this.#world.network.isolate(site.getProcess(id).name);
      void this.#sleep(this.#random.pick([1_500, 3_000, 15_000])).then(() => fault.heal());
    },
    "lose a backup disk": (_site, id) => {
      const checker = this.#getChecker(id);
      for (const name of [...checker.stored.objects.keys()]) checker.deleteObject(name);
    },
    "roll the volumes back": (site, id) => {
      this.#actions["start a copy of the volumes"]?.(site, id);
      this.#retire(site);
    },
  };

  #getChecker(id: number): BackupChecker {
    return this.#checkers[this.#isPerNode ? id - 1 : 0] as BackupChecker;
  }

  #pickChecker(): BackupChecker {
    return this.#getChecker(this.#isPerNode ? this.#random.pick([1, 2, 3]) : 1);
  }

  #pickTime(): number {
    return Math.floor(this.#operator.clock.wallTime()) - this.#random.below(retentionMs / 2);
  }

  /** Once faults stop, each cluster is backed up or has the alarm, and a claim always succeeds. */
  async #checkLiveness(): Promise<void> {
    this.steps.push(`${Math.round(this.#world.now())} ms: faults stop`);
    this.#faultRate = 0;
    await this.#work(settleMs / 2);
    for (const site of this.#sites) for (const id of site.ids) site.start(id);
    await this.#work(settleMs * 0.75);
    await this.#expectOwners(this.#checkers.map(findContinuer));
    const claimers = this.#sites.filter((site) => site.leader !== undefined);
    if (claimers.length === 0) return;
    const claimer = this.#random.pick(claimers);
    this.steps.push(`${claimer.name} claims`);
    await this.#await(this.#claim(claimer) as Promise<unknown>);
    await this.#expectOwners(this.#checkers.map(() => claimer));
    for (const checker of this.#checkers) await this.#await(checker.checkRetention(10));
  }

  /** @param expected - The cluster that must have no alarm, for each destination. */
  async #expectOwners(expected: readonly (Site | undefined)[]): Promise<void> {
    await this.#work(1_000);
    await this.#await(this.#sleep(settleMs / 3));
    for (const [at, checker] of this.#checkers.entries()) {
      const restored = await this.#await(checker.restore(checker.stored, {}));
      for (const site of this.#sites) {
        const writer = site.leader && (this.#isPerNode ? site.nodes.get(at + 1) : site.leader);
        if (writer === undefined) continue;
        const name = `node ${writer.id} of ${site.name}`;
        const alarms = writer.status().alarms.filter(({ type }) => type.startsWith("backup"));
        if (site === expected[at]) expect(alarms, `the alarms of ${name}`).toEqual([]);
        if (alarms.length > 0) continue;
        expect(checker.last?.site.name, `only ${name} has no alarm`).toBe(site.name);
        if (restored instanceof Error) throw restored;
        expect(restored.state, `the backup of ${name}`).toBe(site.state);
      }
    }
  }

  async #startRestored(restoring: ReturnType<BackupChecker["restore"]>): Promise<void> {
    const restored = await this.#await(restoring);
    if (restored instanceof Error) return;
    const file = this.#operator.disk.readCached(restored.path) as Uint8Array;
    const site = this.#addSite([1], [new Map([["/file", file]])]);
    await this.#await(restoreBackup("/file", site.getOptions(1), site.getProcess(1)));
    this.#startAll(site);
  }

  /** Gives the destination an owner again, so that the rest of the run tests something. */
  async #repair(): Promise<void> {
    this.steps.push(`${Math.round(this.#world.now())} ms: repair`);
    const site = this.#sites.findLast(({ leader }) => leader !== undefined);
    const checker = this.#pickChecker();
    if (site === undefined) await this.#startRestored(checker.restore(checker.stored, {}));
    else void this.#claim(site)?.catch(ignore);
  }

  #claim(site: Site): Promise<unknown> | undefined {
    site.claims += 1;
    return site.leader?.claimBackup();
  }

  #restoreAny(fixed?: { time: number }) {
    const random = this.#random;
    const checker = this.#pickChecker();
    const { owners, last } = checker;
    const history = owners.size > 1 && random.chance(1, 4) && random.pick([...owners.keys()]);
    const target =
      fixed ??
      random.pick([
        {},
        { time: this.#pickTime() },
        { revision: Math.max(1, (last?.head.writer.index ?? 0) - random.below(30)) },
      ]);
    const destination = this.#connect(this.#operator, checker.stored);
    return checker.restore(destination, history ? { ...target, history } : target);
  }

  #addSite(ids: readonly number[], images: DiskImage[] = []): Site {
    const site = new Site(this.#world, `site${this.#count++}`, ids, (process, id) => {
      const local = site.isUnmounted ? new MemoryDestination() : null;
      if (local !== null) site.localDestinations.push(local);
      const stored = local ?? this.#getChecker(id).watch(site, this.#violate);
      const destination = this.#connect(process, stored);
      return {
        backup: {
          destination,
          retentionMs,
          maxLagMs: 1_000,
          perNode: this.#isPerNode,
          ...site.backup,
        },
        trailingEntries: 0,
        tuning: process.random.chance(1, 2) ? hideRaftLimits({ maxCatchUpBytes: 0 }) : {},
      };
    });
    for (const [at, image] of images.entries())
      site.getProcess(ids[at] as number).disk.restore(image);
    if (this.#sites.length === maxRunningSites)
      this.#retire(
        this.#sites.find((one) => one.nodes.size === 0) ?? this.#random.pick(this.#sites),
      );
    this.#sites.push(site);
    this.steps.push(`added ${site.name}`);
    return site;
  }

  #retire(site: Site): void {
    for (const id of site.ids) site.crash(id);
    this.#sites = this.#sites.filter((one) => one !== site);
  }

  #startAll(site: Site): void {
    for (const id of site.ids)
      if ((site.nodes.get(id)?.status().role ?? "stopped") === "stopped") site.start(id);
  }

  /** A request can take effect long after its process has seen it fail, or has died. */
  #connect({ scheduler, random }: SimulatedProcess, stored: BackupDestination) {
    return sendThrough(stored, async (request) => {
      const faults = ["slow", "failed", "late", "lost response"] as const;
      const fault = random.chance(this.#faultRate, 100) ? random.pick(faults) : null;
      const delayMs = random.exponential(fault === "slow" || fault === "late" ? 1_500 : 10);
      const response = fault === "failed" ? null : this.#sleep(delayMs).then(request);
      if (fault !== "late") await response;
      await sleep(scheduler, 5);
      if (response === null || (fault ?? "slow") !== "slow") throw new Error("503 Slow Down");
      return response;
    });
  }

  /** Lets time pass, while clients write to every cluster unless it is a quiet period. */
  async #work(durationMs: number): Promise<void> {
    const isQuiet = durationMs > 1_000 && this.#random.chance(1, 4);
    for (let left = durationMs; left > 0; left -= 500) {
      for (const { leader } of isQuiet ? [] : this.#sites)
        for (let count = this.#random.pick([0, 1, 1, 5]); count > 0; count--)
          void leader?.propose(Buffer.from(`${this.#count++}`)).catch(ignore);
      for (const { leader } of isQuiet ? [] : this.#sites) this.#changeFile(leader);
      await this.#await(this.#sleep(Math.min(left, 500)));
    }
  }

  /** A restore verifies the files of its moment, so it fails if the backup lacks one. */
  #changeFile(leader: Node | undefined): void {
    if (!this.#hasFiles || !this.#random.chance(1, 4)) return;
    const name = `file ${this.#random.below(4)}`;
    const changed = this.#random.chance(1, 4)
      ? leader?.files.delete(name)
      : leader?.files.put(name, Buffer.from(`${this.#count++}`), { replace: true });
    void changed?.catch(ignore);
  }

  async #await<Result>(promise: Promise<Result>): Promise<Result> {
    const result = await this.#world.runUntilSettled(promise, { withinMs: 10 * settleMs });
    if (this.#violation !== undefined) throw this.#violation;
    return result;
  }

  #sleep = (ms: number): Promise<void> => sleep(this.#world.scheduler(), ms);

  #violate = (error: unknown): void => {
    this.#violation ??= error;
  };
}
