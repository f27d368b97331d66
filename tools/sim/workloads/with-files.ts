import { createHash } from "node:crypto";
import { type Files, isCoreError, type Node } from "../../../packages/core/src/index.ts";
import { isHealthy } from "../../../packages/extensions/cli/src/status/cluster-health.ts";
import type { Scheduler } from "../../../packages/interfaces/src/index.ts";
import { sleep } from "../../../packages/internal/common/src/index.ts";
import { isDefiniteFailure } from "../../../packages/testkit/simulator/src/cluster/calls.ts";
import type { RunContext } from "../../../packages/testkit/simulator/src/cluster/fleet.ts";
import type { SimulatedMember } from "../../../packages/testkit/simulator/src/cluster/simulated-member.ts";
import {
  checkEvents,
  createHistoryRecorder,
  type HistoryRecorder,
  type StoreInput,
  type StoreOutput,
  storeModel,
} from "../../../packages/testkit/simulator/src/linearizability/index.ts";
import { getStack } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import { isMembershipChange } from "../../../packages/testkit/simulator/src/plan/kinds.ts";
import { finalMembers } from "../../../packages/testkit/simulator/src/run/convergence.ts";
import type { SideTask } from "../../../packages/testkit/simulator/src/service/service.ts";
import type {
  SeededRandom,
  SimulatedProcess,
} from "../../../packages/testkit/testing/src/index.ts";
import { type Copy, CopyLister, labelBytes } from "./list-copies.ts";
import { connectClient, type RemoteClient } from "./typed/connect-client.ts";
import type { Service } from "./with-backup.ts";

const meanPauseMs = 25;
const maxPending = 4;
const maxCalls = 150;
const pollMs = 20;
/** Long enough for the leader to drop the staged file of a node that never returns. */
const maxWaitMs = 45_000;
/** Enough small files for a pack. */
const burstSize = 6;
/** Files travel in the log, inside a call, or in several blocks, depending on their size. */
const sizes = [100, 100, 3_000, 3_000, 60_000, 2 ** 17, 140_000, 270_000, 2 ** 20 + 100];

/** A name ends with the size of its contents. */
const getSize = (name: string): number => Number(name.split("/").at(-1));

/**
 * Adds calls of `files` from nodes and from a client to a service, and flips bits in the copies.
 * It checks that the calls are linearizable, that a healthy cluster has each acknowledged file on a
 * majority, that a quiet one keeps nothing else, and that a restored one has its files.
 */
export function withFiles(service: Service, random: SeededRandom): Service {
  const task = new FilesTask(random);
  const { source } = service;
  return {
    ...service,
    usesStreams: true,
    sideTasks: [...(service.sideTasks ?? []), task],
    async checkRestored(start, index) {
      if (typeof source !== "function") return;
      await task.checkRestored(await start(source(task.scheduler, 0)), index);
    },
  };
}

class FilesTask implements SideTask {
  scheduler!: Scheduler;
  readonly #random: SeededRandom;
  /** Every content that was put, by its label. */
  readonly #contents = new Map<string, Buffer>();
  /** The acknowledged files that no call replaces or deletes, with the commit index at the time. */
  readonly #kept = new Map<string, { label: string; index: number }>();
  readonly #names = new Set<string>();
  readonly #pending = new Set<{ readonly process: SimulatedProcess }>();
  readonly #copies = new CopyLister();
  readonly #flipped = new Set<string>();
  #run!: RunContext;
  #history!: HistoryRecorder<StoreInput, StoreOutput>;
  #remote!: RemoteClient;
  #calls = 0;
  /** The commit index before the final deletion of all files. */
  #lastFullIndex = Infinity;
  #isFaultPhase = true;
  #isFinished = false;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  start(run: RunContext): void {
    this.#run = run;
    this.#history = createHistoryRecorder({ clock: run.world.clock() });
    this.#remote = connectClient(run, "files");
    this.scheduler = run.world.scheduler();
    const step = (): void => {
      if (!this.#isFaultPhase || this.#calls >= maxCalls) return;
      this.scheduler.setTimer(this.#random.exponential(meanPauseMs), step);
      if (this.#random.chance(1, 10)) this.#flipBit();
      if (this.#countPending() >= maxPending || run.fleet.leader() === null) return;
      if (!this.#random.chance(1, 15)) return this.#startCall(this.#drawInput());
      for (let left = burstSize; left > 0; left--) this.#startCall(this.#drawInput(true));
    };
    const poll = (): void => {
      if (this.#isFinished) return;
      this.scheduler.setTimer(pollMs, poll);
      this.#checkMajorities();
    };
    step();
    poll();
  }

  stop(): void {
    this.#isFaultPhase = false;
  }

  async finish(): Promise<void> {
    const { fleet, oracle, violate } = this.#run;
    await this.#waitFor("a call never ends", () => this.#countPending() === 0);
    await this.#remote.client.close();
    const members = finalMembers(fleet, oracle);
    const isComplete = ({ node }: SimulatedMember) => node?.status().files?.isComplete !== false;
    await this.#waitFor("a member stays incomplete", () => members.every(isComplete));
    const labels: string[] = [];
    for (const key of this.#names) {
      const { node, process } = this.#random.pick(members);
      let output: StoreOutput | null = null;
      while (output === null)
        output = await this.#call((node as Node).files, process, { kind: "get", key });
      if (output.kind === "get" && output.value !== null) labels.push(output.value);
    }
    const result = checkEvents(storeModel(), this.#history.events);
    if (result.verdict === "violation") violate("files: linearizability", result.explanation);
    if (result.verdict === "unknown") violate("undecided", "the history of the files is too long");
    const isClean = (member: SimulatedMember): boolean =>
      this.#listLabels(member).sort().join() === labels.sort().join();
    await this.#waitFor("copies are left behind or missing", () => members.every(isClean));
    this.#isFinished = true;
    if (this.#random.chance(1, 2)) await this.#deleteAll(members);
  }

  /** Checks that the copies go by themselves, and that a purge leaves no content on a disk. */
  async #deleteAll(members: readonly SimulatedMember[]): Promise<void> {
    const { oracle, mark, violate } = this.#run;
    this.#lastFullIndex = oracle.committedIndex;
    const repeat = async (call: () => Promise<unknown>): Promise<void> => {
      for (let attempts = 1; ; attempts++) {
        const error = await call().then(
          () => null,
          (cause: unknown) => cause,
        );
        if (error === null) return;
        if (attempts === 20) throw error;
        await sleep(this.scheduler, 10 * pollMs);
      }
    };
    const { files } = this.#random.pick(members).node as Node;
    await Promise.all([...this.#names].map((name) => repeat(() => files.delete(name))));
    const isEmpty = (member: SimulatedMember): boolean => this.#copies.list(member).length === 0;
    await this.#waitFor("deleted files keep their space", () => members.every(isEmpty));
    const { client } = connectClient(this.#run, "files-admin", "admin");
    const member = this.#random.pick(members);
    await repeat(() => client.purgeLogAt(member.address));
    await client.close();
    for (const [path, bytes] of member.process.disk.durableImage()) {
      if (!/^\/data\/(blobs|log|snapshots)\/[^/]*(\/[^/]*\.pack)?$/.test(path)) continue;
      const stored = Buffer.from(bytes ?? []);
      for (const [label, content] of this.#contents)
        if (stored.includes(content.subarray(0, 32)))
          violate("files: purge", `${path} of node ${member.id} still has content ${label}`);
    }
    mark("files: all deleted and purged");
  }

  async checkRestored({ files }: Node, index: number): Promise<void> {
    const { plan, mark, violate } = this.#run;
    const names = (await files.list()).map(({ name }) => name);
    for (const [name, kept] of this.#kept)
      if (kept.index <= index && index <= this.#lastFullIndex && !names.includes(name))
        violate("files: restore", `the restore to entry ${index} lacks ${name}`);
    // Members keep a deleted file for the backup, but do not copy it to a new disk.
    const hasSameDisks =
      !plan.changes.some(isMembershipChange) &&
      this.#run.fleet.members.every((one) => !one.wasDamaged) &&
      !plan.faults.includes("diskFull");
    for (const name of names) {
      try {
        await this.#read(files, name, false);
        mark("files: read after a restore");
      } catch (error) {
        if (!isCoreError(error, "OCTOPII_CORE_FILE_LOST") || hasSameDisks || this.#kept.has(name))
          throw error;
      }
    }
  }

  async #waitFor(problem: string, isDone: () => boolean): Promise<void> {
    for (let waitedMs = 0; !isDone(); waitedMs += pollMs) {
      if (waitedMs > maxWaitMs) throw new Error(problem);
      await sleep(this.scheduler, pollMs);
    }
  }

  /** The calls of a dead process never end. */
  #countPending(): number {
    return [...this.#pending].filter(({ process }) => process.state !== "dead").length;
  }

  #startCall(input: StoreInput): void {
    const random = this.#random;
    const member = random.pick(this.#run.fleet.members);
    const isRemote = !member.isStarted || random.chance(1, 4);
    const { files } = isRemote ? this.#remote.client : (member.node as Node);
    const role = isRemote ? "client" : member.node?.isLeader ? "leader" : "follower";
    this.#names.add(input.key);
    void this.#call(files, isRemote ? this.#remote.process : member.process, input).then(
      (output) => {
        if (output === null) return;
        this.#run.mark(`files: ${input.kind} on a ${role}`);
        if (input.kind === "compare-and-set" && input.key.startsWith("kept"))
          this.#kept.set(input.key, {
            label: `${input.value}`,
            index: this.#run.oracle.committedIndex,
          });
      },
    );
  }

  /** A put without `replace` is a compare-and-set of an absent name. */
  #drawInput(isBurst = false): StoreInput {
    const random = this.#random;
    this.#calls++;
    const draw = isBurst ? 2 : random.below(10);
    const keptSizes = sizes.slice(0, this.#calls < 10 ? undefined : -1);
    if (draw < 2 && this.#kept.size > 0)
      return { kind: "get", key: random.pick([...this.#kept.keys()]) };
    const key =
      draw < 4
        ? `kept${this.#calls}/${random.pick(isBurst ? [100, 3_000] : keptSizes)}`
        : `shared/${random.pick([100, 60_000, 140_000])}`;
    if (draw >= 7) return { kind: draw === 9 ? "delete" : "get", key };
    const value = String(this.#calls).padStart(labelBytes, "0");
    const content = createHash("shake128", { outputLength: getSize(key) })
      .update(value)
      .digest();
    content.write(value);
    this.#contents.set(value, content);
    return draw < 5
      ? { kind: "compare-and-set", key, expected: null, value }
      : { kind: "put", key, value };
  }

  /** Records a call in the history. Returns null if it has failed. */
  async #call(
    files: Files,
    process: SimulatedProcess,
    input: StoreInput,
  ): Promise<StoreOutput | null> {
    const call = { process };
    const caller = this.#history.newProcess();
    this.#pending.add(call);
    this.#history.invoke(caller, input);
    try {
      const output = await this.#send(files, input);
      this.#history.ok(caller, output);
      return output;
    } catch (error) {
      if (!isCoreError(error) || error.code === "OCTOPII_CORE_FILE_LOST")
        this.#run.violate(
          "files: call",
          `${input.kind} ${input.key} on ${process.name}: ${getStack(error)}`,
        );
      this.#history[isDefiniteFailure(error) ? "fail" : "info"](caller, String(error));
      return null;
    } finally {
      this.#pending.delete(call);
    }
  }

  async #send(files: Files, input: StoreInput): Promise<StoreOutput> {
    const { kind, key } = input;
    if (kind === "get")
      return { kind, value: await this.#read(files, key, this.#random.chance(1, 2)) };
    if (kind === "delete") return files.delete(key).then(() => ({ kind }));
    const content = this.#contents.get(`${input.value}`) as Buffer;
    async function* stream(): AsyncGenerator<Uint8Array> {
      yield content.subarray(0, 50);
      yield content.subarray(50);
    }
    try {
      await files.put(key, this.#random.chance(1, 2) ? content : stream(), {
        replace: kind === "put",
      });
      return kind === "put" ? { kind } : { kind, swapped: true };
    } catch (error) {
      if (kind === "put" || !isCoreError(error, "OCTOPII_CORE_FILE_EXISTS")) throw error;
      return { kind, swapped: false };
    }
  }

  /** Returns the label of the content that was read, or null if there is no such file. */
  async #read(files: Files, name: string, isRange: boolean): Promise<string | null> {
    const size = getSize(name);
    const start = isRange ? this.#random.below(size - labelBytes) : 0;
    const end = isRange ? this.#random.between(start + labelBytes, size + 1) : size;
    const stream = await files.open(name, { start, end }).catch((error: unknown) => {
      if (!isCoreError(error, "OCTOPII_CORE_FILE_NOT_FOUND")) throw error;
    });
    if (stream === undefined) return null;
    const bytes = Buffer.concat(await stream.toArray());
    for (const [label, content] of this.#contents)
      if (bytes.equals(content.subarray(start, end + 1))) return label;
    throw new Error(`bytes ${start} to ${end} of ${name} are not those of any put`);
  }

  #listLabels(member: SimulatedMember): string[] {
    // A damaged member of a pack stays beside its repair.
    return [...new Set(this.#copies.list(member).map(({ label }) => label))];
  }

  /** Returns the voters if `octopii status` would pass, apart from alarms about other things. */
  #findHealthyVoters(): SimulatedMember[] | null {
    const { fleet } = this.#run;
    const leader = fleet.leader()?.status;
    if (leader === undefined) return null;
    const members = leader.members.flatMap(({ id }) => fleet.find(id) ?? []);
    const rows = members.map(({ node, isStarted, process }) => {
      const status = isStarted && process.state === "running" ? (node as Node).status() : null;
      return { status, isLagging: (status?.appliedIndex ?? 0) < leader.commitIndex };
    });
    const alarms = rows.flatMap(({ status }) => status?.alarms.map(({ type }) => type) ?? []);
    if (
      !isHealthy(
        rows,
        alarms.filter((type) => type !== "filesMissing"),
      )
    )
      return null;
    return members.filter((_, at) => leader.members[at]?.membership === "voter");
  }

  #listHolders(members: readonly SimulatedMember[]): Map<string, SimulatedMember[]> {
    const holders = new Map<string, SimulatedMember[]>();
    for (const member of members)
      for (const label of this.#listLabels(member))
        holders.set(label, [...(holders.get(label) ?? []), member]);
    return holders;
  }

  #checkMajorities(): void {
    const voters = this.#kept.size > 0 ? this.#findHealthyVoters() : null;
    if (voters === null) return;
    const holders = this.#listHolders(voters);
    for (const [name, { label, index }] of this.#kept) {
      const copies = holders.get(label) ?? [];
      if (2 * copies.length > voters.length) continue;
      // An entry counts as a copy only until a snapshot allows its removal.
      const hasEntry = ({ node, process }: SimulatedMember): boolean =>
        (node as Node).status().snapshotIndex < index &&
        process.disk.containsDurable("/data/log", this.#contents.get(label) as Buffer);
      const ids = voters.filter((one) => copies.includes(one) || hasEntry(one)).map(({ id }) => id);
      if (2 * ids.length <= voters.length)
        this.#run.violate(
          "files: majority",
          `the cluster is healthy, but of its ${voters.length} voters, only [${ids}] have ${name}`,
        );
    }
    this.#run.mark("files: majority checked");
  }

  /** Damages at most one copy of a file, and only if that cannot be its last after a lost disk. */
  #flipBit(): void {
    const { fleet, plan, mark } = this.#run;
    if (plan.nodes < 3 || plan.changes.some(isMembershipChange)) return;
    const voters = fleet.members.slice(0, plan.nodes);
    const member = this.#random.pick(voters);
    const holders = this.#listHolders(voters);
    const kept = [...this.#kept.values()].map(({ label }) => label);
    const isSpare = ({ label }: Copy): boolean =>
      kept.includes(label) &&
      !this.#flipped.has(label) &&
      holders.get(label)?.length === plan.nodes;
    const copies = this.#copies.list(member);
    const spare = copies.filter(isSpare);
    if (spare.length === 0) return;
    const { path, label, offset } = this.#random.pick(spare);
    const { disk } = member.process;
    const members = copies.filter((copy) => copy.path === path);
    if (offset > 0 && members.every(isSpare) && this.#random.chance(1, 2)) {
      for (const copy of members) this.#flipped.add(copy.label);
      for (const at of [10, (disk.readCached(path)?.length ?? 0) - 10]) disk.flipByte(path, at, 1);
      return mark("files: lists of a pack damaged");
    }
    this.#flipped.add(label);
    const size = this.#contents.get(label)?.length ?? 0;
    disk.flipByte(path, offset + this.#random.between(labelBytes, size - 1), 1);
    mark(offset > 0 ? "files: bit flipped in a pack" : "files: bit flipped");
  }
}
