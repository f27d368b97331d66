import { expect, test } from "vitest";
import { openWalrus, type Walrus, type WalrusOptions } from "../src/index.js";
import { CrashDisk, seededRandom } from "./support/crash-disk.js";
import type { Agreement } from "./support/dropped-front.js";
import { describeLog, payload } from "./support/model.js";
import { WorkloadRun } from "./support/workload-run.js";
import { type Burst, droppingWorkloads, smallLog, workloads } from "./support/workloads.js";

/** So many unsynced changes are combined in every way; of more, so many combinations are drawn, and all prefixes taken. */
const [combined, drawn] = [8, 256];

interface Counts {
  crashPoints: number;
  states: number;
  torn: number;
  nested: number;
}

/** Runs a workload and crashes it after every I/O, in every way. */
class Enumeration {
  readonly #random = seededRandom(7);
  readonly #disk = new CrashDisk();
  readonly #options: WalrusOptions;
  readonly #run: WorkloadRun;
  readonly #agree: Agreement;
  readonly counts: Counts = { crashPoints: 0, states: 0, torn: 0, nested: 0 };
  /** What was found on each disk that was recovered: many crashes leave the same. */
  readonly #found = new Map<string, string>();

  constructor(options: Partial<WalrusOptions>, agree: Agreement = (one, other) => one === other) {
    const { maxDiskBytes, ...unlimited } = options;
    this.#agree = agree;
    this.#run = new WorkloadRun({ ...smallLog, ...options }, this.#disk);
    // Where writers wait for consumers, those that come after a crash would wait for ever: there are none.
    this.#options = { ...smallLog, ...(options.whenFull === "wait" ? unlimited : options) };
  }

  /** As an assertion, but cheap enough for tens of thousands of calls. */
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
    // All at once: the log fills its file ahead meanwhile, and its disk changes.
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

  /** The process dies and the machine runs on; the next process goes on with what it sees, and then the power fails. */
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
        "what a second process saw and added survives the power",
      );
    }
  }

  /** Opens what a crash left, crashes that too, and checks that all agree; gives what is there. */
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

  /** A recovered log takes appends, closes, and has them when it is opened again. */
  async #goOn(log: Walrus, disk: CrashDisk, found: string): Promise<void> {
    const name = `new ${this.counts.nested}`;
    expect(await log.append(name, payload("x"))).toBe(1);
    await log.close();
    const reopened = await openWalrus(this.#options, { fileSystem: disk });
    const expected = `${name} 1: ${Buffer.from(payload("x")).toString("hex")}`;
    this.#expectOneOf(
      [found === "" ? expected : `${found}\n${expected}`],
      await describeLog(reopened),
      "a recovered log goes on",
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
  // The test is worth nothing if crashes were not torn, or hardly happened.
  expect(crashPoints).toBeGreaterThan(40);
  expect(states).toBeGreaterThan(400);
  expect(torn).toBeGreaterThan(30);
  expect(nested).toBeGreaterThan(states / 8);
}

test.each(workloads)(
  "after every I/O of %s, every crash leaves a log that opens with all that was acknowledged",
  { timeout },
  async (_, bursts, options) => enumerate(bursts, options),
);

test.each(droppingWorkloads)(
  "after every I/O of %s, every crash leaves a log that opens with all that was acknowledged, but for what it may drop by itself",
  { timeout },
  async (_, bursts, options, agree) => enumerate(bursts, options, agree),
);
