import { isCoreError } from "@octopii/core";
import { MemoryDestination, sendThrough } from "@octopii/test-helpers/memory-destination";
import type { SimulatedProcess } from "@octopii/testing";
import { expect } from "vitest";
import { type BackupHead, decodeHead, getEnd } from "../../src/backup-head.ts";
import { type BackupDestination, type ReplayOptions, replayBackup } from "../../src/index.ts";
import { createJournal, type Site } from "./site.ts";

export const retentionMs = 30_000;
/** A node notes the time of its writes every 100 ms, and estimates the cluster's time. */
const precisionMs = 250;
/** With `perNode`, a restore to a time may omit the writes of this period. */
const perNodePrecisionMs = 2_000;

type Target = Pick<ReplayOptions, "history" | "revision" | "time">;

const cutAtRevision = (state: string, revision: number): string =>
  state.replace(/\d+@(\d+) /g, (write, index) => (Number(index) <= revision ? write : ""));

/** Watches who writes to a destination, and compares restores with what the owners had. */
export class BackupChecker {
  readonly stored = new MemoryDestination();
  /** The clusters that have written the head, by history. */
  readonly owners = new Map<number, Set<Site>>();
  /** The last write of the head, even if an operator has deleted it since. */
  last: { head: BackupHead; site: Site; key: string | undefined } | undefined;
  /** The last entry that a head has named, by history. */
  readonly #namedIndexes = new Map<number, number>();
  /** Restores that have succeeded, and must succeed again until the retention ends. */
  #promises: { history: number; revision: number; until: number }[] = [];
  /** False once the clock of a single node was wrong, because it has no other source of time. */
  areTimesRight = true;
  /** True after a forced recovery, whose survivor may lack files. */
  mayLoseFiles = false;
  readonly #usedClaims = new Map<Site, number>();
  #deletions = 0;
  #deletedHeads = 0;
  readonly #host: SimulatedProcess;
  readonly #node: number | undefined;
  #files = 0;

  /** @param node - The member whose own destination this is. */
  constructor(host: SimulatedProcess, node?: number) {
    this.#host = host;
    this.#node = node;
  }

  get hasDeletions(): boolean {
    return this.#deletions > 0;
  }

  /** Deletes an object as an operator. Any earlier restore may have needed it. */
  deleteObject(name: string): void {
    if (name === "head" && this.stored.objects.has(name)) this.#deletedHeads += 1;
    this.stored.objects.delete(name);
    this.#deletions += 1;
    this.#promises = [];
  }

  /**
   * Returns the shared destination for one start of a node, and checks each head that it stores.
   *
   * A new history needs a command or an empty destination, except in one race, after which
   * it stays empty. A node lists the destination and finds it empty. Another
   * cluster claims it, and an operator deletes that head. The node's write requires only that there
   * is no head, so it succeeds. The checker accepts that one write, and only after that sequence.
   */
  watch(site: Site, onViolation: (error: unknown) => void): BackupDestination {
    const { stored } = this;
    const { publicKey } = site.backup;
    /** Set from a listing that finds nothing until the node's next listing or write of the head. */
    let emptyListing: { deletedHeads: number } | null = null;
    return {
      ...sendThrough(stored, (request) => request()),
      list: (folder, after) => {
        if (folder === "")
          emptyListing = stored.objects.size === 0 ? { deletedHeads: this.#deletedHeads } : null;
        return stored.list(folder, after);
      },
      putHead: async (bytes, expected) => {
        const hasMissedHead =
          emptyListing !== null && emptyListing.deletedHeads < this.#deletedHeads;
        const mayCreate = stored.objects.size === 0 || (expected === null && hasMissedHead);
        emptyListing = null;
        const version = await stored.putHead(bytes, expected);
        try {
          if (version !== null) this.#checkHead(site, publicKey, bytes, mayCreate);
        } catch (error) {
          onViolation(error);
        }
        return version;
      },
    };
  }

  /** Checks a head that `site` has stored. With `mayCreate`, a new history needs no command. */
  #checkHead(site: Site, key: string | undefined, bytes: Uint8Array, mayCreate: boolean): void {
    const head = decodeHead(bytes);
    const { last } = this;
    if (last?.head.history === head.history) {
      expect(head.clusterId, `${site.name} continues the history`).toBe(last.head.clusterId);
      if (last.head.last !== 0) expect(key, "the key of a history").toBe(last.key);
    } else if (!mayCreate) {
      const used = this.#usedClaims.get(site) ?? 0;
      expect(site.claims, `${site.name} takes over without a command`).toBeGreaterThan(used);
      this.#usedClaims.set(site, used + 1);
    }
    expect(head.node, "the head's node").toBe(this.#node);
    this.owners.set(head.history, (this.owners.get(head.history) ?? new Set<Site>()).add(site));
    this.#namedIndexes.set(head.history, getEnd(head).index);
    this.last = { head, site, key };
  }

  /** Restores and checks a state. Resolves to the error if the backup refuses. */
  async restore(destination: BackupDestination, target: Target) {
    const { machine, getState } = createJournal();
    const path = `/restored-${this.#node ?? 0}-${this.#files++}`;
    const options = { ...target, createStateMachine: () => machine };
    const deletions = this.stored.objects.has("head") ? this.#deletions : null;
    const namedIndexes = new Map(this.#namedIndexes);
    const info = await replayBackup({ destination }, path, options, this.#host).catch((error) => {
      if (isCoreError(error)) return error;
      throw error;
    });
    if (info instanceof Error) return info;
    const { history, revision } = info;
    const state = getState();
    const label = `a restore of ${JSON.stringify(target)} reports ${JSON.stringify(info)}`;
    expect({ history, revision, time: target.time }, label).toMatchObject(target);
    if (!this.mayLoseFiles) expect(info.files?.lostCount ?? 0, label).toBe(0);
    const all = [...(this.owners.get(history) ?? [])];
    const owners = all.filter((site) => cutAtRevision(site.state, revision) === state);
    expect(owners.length, `${label}, but no owner had the state ${state}`).toBeGreaterThan(0);
    const writtenAt = Math.min(
      ...owners.map(({ timeline }) => timeline.find((one) => one.state.startsWith(state))?.at ?? 0),
    );
    if (this.areTimesRight) {
      const completeAt = target.time ?? (target.revision === undefined ? info.completeAt : 0);
      const isRough = this.#node !== undefined && target.time !== undefined;
      const omittedMs = isRough ? perNodePrecisionMs : precisionMs;
      const isComplete = (site: Site) => state.startsWith(site.getStateAt(completeAt - omittedMs));
      expect(owners.some(isComplete), `${label}, but lacks an earlier write`).toBe(true);
      for (const time of [info.createdAt, target.time ?? Infinity])
        expect(writtenAt, `${label}, but has a later write`).toBeLessThan(time + precisionMs);
    }
    // A restore may end with an object after the head, which another writer can still replace.
    if (deletions === this.#deletions && revision <= (namedIndexes.get(history) ?? 0))
      this.#promises.push({ history, revision, until: writtenAt + retentionMs });
    return { ...info, state, path };
  }

  /** Repeats up to `count` earlier restores that are still within the retention. */
  async checkRetention(count: number): Promise<void> {
    const now = this.#host.clock.wallTime();
    const destination = new MemoryDestination();
    for (const [name, bytes] of this.stored.objects) destination.objects.set(name, bytes);
    const due = this.#promises.filter(({ until }) => until > now);
    this.#promises = due.slice(count);
    for (const { history, revision } of due.slice(0, count)) {
      const restored = await this.restore(destination, { history, revision });
      if (restored instanceof Error)
        expect.fail(`Revision ${revision} of history ${history} is lost: ${restored.message}`);
    }
  }
}
