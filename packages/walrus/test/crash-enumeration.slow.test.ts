import { expect, test } from "vitest";
import { openWalrus, type Walrus, type WalrusOptions } from "../src/index.ts";
import { CrashDisk, seededRandom } from "./support/crash-disk.ts";
import type { Agreement } from "./support/dropped-front.ts";
import { describeLog, payload } from "./support/model.ts";
import { WorkloadRun } from "./support/workload-run.ts";
import { type Burst, droppingWorkloads, smallLog, workloads } from "./support/workloads.ts";

/**
 * Up to `combined` unsynced changes are tried in every combination. Beyond that, all prefixes and
 * `drawn` random combinations are tried.
 */
const [combined, drawn] = [8, 256];

interface Counts {
  crashPoints: number;
  states: number;
  torn: number;
  nested: number;
}

/** Runs a workload and simulates every possible crash after each I/O. */
class Enumeration {
  readonly #random = seededRandom(7);
  readonly #disk = new CrashDisk();
  readonly #options: WalrusOptions;
  readonly #run: WorkloadRun;
  readonly #agree: Agreement;
  readonly counts: Counts = { crashPoints: 0, states: 0, torn: 0, nested: 0 };
  /** Caches recovery results by disk fingerprint, since many crashes leave the same files. */
  readonly #found = new Map<string, string>();

  constructor(options: Partial<WalrusOptions>, agree: Agreement = (one, other) => one === other) {
    const { maxDiskBytes, ...unlimited } = options;
    this.#agree = agree;
    this.#run = new WorkloadRun({ ...smallLog, ...options }, this.#disk);
    // No consumers run after a crash, so waiting writers would block indefinitely.
    this.#options = { ...smallLog, ...(options.whenFull === "wait" ? unlimited : options) };
  }

  /** Avoids `expect()`, which is too slow for tens of thousands of calls. */
  #expectOneOf(allowed: readonly string[], found: string, what: string): void {
    if (allowed.includes(found) || allowed.some((one) => this.#agree(one, found))) return;
    expect.fail(`${what}; found:\n${found}\nallowed:\n${allowed.join("\nor:\n")}`);
  }

  async run(bursts: readonly Burst[]): Promise<void> {
    this.#disk.onIo = async (operation) => {
      if (operation !== "read") await this.#crashHere();
    };
    await this.#run.run(bursts);
    await this.#crashHere();
  }

  async #crashHere(): Promise<void> {
    const { allowed } = this.#run;
    this.counts.crashPoints++;
    // Take all crash images synchronously, because preallocation keeps changing the disk.
    const crashed = this.#disk.crashes(this.#random, combined, drawn);
    await this.#killHere(this.#disk.afterKill(), allowed);
    const right = new Set<string>();
    for (const disk of crashed) {
      this.counts.states++;
      const isDeep = this.counts.states % 29 === 0;
      const found = await this.#recover(disk, isDeep);
      if (!right.has(found))
        this.#expectOneOf(allowed, found, "all that was acknowledged, and whole calls only");
      right.add(found);
    }
  }

  /**
   * Kills the process without a power failure, appends from a new process, and then cuts the power.
   */
  async #killHere(disk: CrashDisk, allowed: readonly string[]): Promise<void> {
    const log = await openWalrus(this.#options, { fileSystem: disk });
    this.#expectOneOf(
      allowed,
      await describeLog(log),
      "all that was acknowledged, and whole calls only",
    );
    await log.append("after the kill", payload("x"), { sync: true });
    const acknowledged = await describeLog(log);
    for (const crashed of disk.crashes(this.#random, 4, 6)) {
      const reopened = await openWalrus(this.#options, { fileSystem: crashed });
      this.#expectOneOf(
        [acknowledged],
        await describeLog(reopened),
        "what a second process read and appended survives a power failure",
      );
    }
  }

  /**
   * Recovers a crash image, crashes the recovery too, and checks that all results agree. Returns
   * the contents.
   */
  async #recover(disk: CrashDisk, isDeep: boolean): Promise<string> {
    const fingerprint = disk.fingerprint();
    const known = this.#found.get(fingerprint);
    if (known !== undefined) return known;
    const found = await this.#recoverNew(disk, isDeep);
    this.#found.set(fingerprint, found);
    return found;
  }

  async #recoverNew(disk: CrashDisk, isDeep: boolean): Promise<string> {
    const again: CrashDisk[] = [];
    if (isDeep) {
      disk.onIo = async (operation) => {
        if (operation !== "read") again.push(...disk.crashes(this.#random, 4, 8));
      };
    }
    const log = await openWalrus(this.#options, { fileSystem: disk });
    const found = await describeLog(log);
    if (log.status().recovery.tornBytes > 0) this.counts.torn++;
    disk.onIo = null;
    again.push(...disk.crashes(this.#random, 4, 4));
    for (const second of again) {
      this.counts.nested++;
      const fingerprint = second.fingerprint();
      let foundAgain = this.#found.get(fingerprint);
      if (foundAgain === undefined) {
        const reopened = await openWalrus(this.#options, { fileSystem: second });
        foundAgain = await describeLog(reopened);
        this.#found.set(fingerprint, foundAgain);
        if (this.#found.size % 8 === 0) await this.#goOn(reopened, second, foundAgain);
      }
      this.#expectOneOf([found], foundAgain, "recovering a recovery changes nothing");
    }
    return found;
  }

  /** Checks that a recovered log accepts an append and keeps it across a reopen. */
  async #goOn(log: Walrus, disk: CrashDisk, found: string): Promise<void> {
    const name = `new ${this.counts.nested}`;
    expect(await log.append(name, payload("x"))).toBe(1);
    await log.close();
    const reopened = await openWalrus(this.#options, { fileSystem: disk });
    const expected = `${name} 1: ${Buffer.from(payload("x")).toString("hex")}`;
    this.#expectOneOf(
      [found === "" ? expected : `${found}\n${expected}`],
      await describeLog(reopened),
      "a recovered log accepts appends",
    );
    await reopened.close();
  }
}

const timeout = 1_800_000;

async function enumerate(
  bursts: readonly Burst[],
  options: Partial<WalrusOptions>,
  agree?: Agreement,
): Promise<void> {
  const enumeration = new Enumeration(options, agree);
  await enumeration.run(bursts);
  const { crashPoints, states, torn, nested } = enumeration.counts;
  // Guard against a vacuous test: there must be many crashes, and torn ones.
  expect(crashPoints).toBeGreaterThan(40);
  expect(states).toBeGreaterThan(400);
  expect(torn).toBeGreaterThan(30);
  expect(nested).toBeGreaterThan(states / 8);
}

test.each(workloads)(
  "recovers all acknowledged writes after a crash at any I/O of %s",
  { timeout },
  async (_, bursts, options) => enumerate(bursts, options),
);

test.each(droppingWorkloads)(
  "recovers all retained acknowledged writes after a crash at any I/O of %s",
  { timeout },
  async (_, bursts, options, agree) => enumerate(bursts, options, agree),
);
