import {
  createNode,
  isCoreError,
  isRejection,
  type Node,
  recoverCluster,
  type StateMachine,
} from "../../../../packages/core/src/index.ts";
import { noopLogger, sleep } from "../../../../packages/internal/common/src/index.ts";
import type { RunContext } from "../../../../packages/testkit/simulator/src/cluster/fleet.ts";
import { canRetry } from "../../../../packages/testkit/simulator/src/cluster/session-client.ts";
import type { SimulatedMember } from "../../../../packages/testkit/simulator/src/cluster/simulated-member.ts";
import { getStack } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import { isMembershipChange } from "../../../../packages/testkit/simulator/src/plan/kinds.ts";
import { finalMembers } from "../../../../packages/testkit/simulator/src/run/convergence.ts";
import type { SideTask } from "../../../../packages/testkit/simulator/src/service/service.ts";
import type {
  SeededRandom,
  SimulatedProcess,
} from "../../../../packages/testkit/testing/src/index.ts";
import { CopyLister } from "../list-copies.ts";
import { connectClient, type RemoteClient } from "../typed/connect-client.ts";
import { createContent, defineAlbum, formatLabel, graceMs, listRefs, refPrefix } from "./album.ts";

const meanPauseMs = 90;
const maxRequests = 90;
/** An earlier disk may have no durable log. */
const minRecoveredIndex = 20;
const maxAttempts = 3;
const pollMs = 100;
const maxWaitMs = 45_000;
const { client } = defineAlbum(1);

/**
 * Acts as HTTP requests that upload a file, wait for up to several grace periods, and store it. It
 * also purges, and recovers copies of members' disks by force. The healed cluster, and each
 * restored or recovered one, must end with exactly the uploads that its state refers to.
 */
export class Uploaders implements SideTask {
  readonly #random: SeededRandom;
  readonly #checkHistory: () => void;
  /** The number of the content that each reference was returned for. */
  readonly #contents = new Map<string, number>();
  readonly #pending = new Set<{ readonly process: SimulatedProcess }>();
  #run!: RunContext;
  #remote!: RemoteClient;
  #requests = 0;
  #hasRecovered = false;
  #isFaultPhase = true;

  constructor(random: SeededRandom, checkHistory: () => void) {
    this.#random = random;
    this.#checkHistory = checkHistory;
  }

  start(run: RunContext): void {
    this.#run = run;
    this.#remote = connectClient(run, "uploader", "admin");
    const random = this.#random;
    const step = (): void => {
      if (!this.#isFaultPhase || this.#requests >= maxRequests) return;
      run.world.scheduler().setTimer(random.exponential(meanPauseMs), step);
      if (run.fleet.leader() === null) return;
      if (random.chance(1, 5)) this.#track(this.#remote.process, this.#purge());
      if (random.chance(1, 40)) this.#startRecovery(random.pick(run.fleet.members));
      this.#requests++;
      // Some requests repeat a recent content, whose file may be about to be deleted.
      const content = Math.max(0, this.#requests - (random.chance(1, 3) ? random.below(20) : 0));
      this.#startAttempt(this.#requests, content, 1);
    };
    step();
  }

  stop(): void {
    this.#isFaultPhase = false;
  }

  async finish(): Promise<void> {
    const { fleet, oracle } = this.#run;
    // The calls of a dead process never end.
    await this.#waitFor("a call never ends", () =>
      [...this.#pending].every(({ process }) => process.state === "dead"),
    );
    await this.#remote.client.close();
    this.#checkHistory();
    const members = finalMembers(fleet, oracle);
    const { node, stateMachine } = this.#random.pick(members);
    const refs = await this.#checkCluster(node as Node, stateMachine as StateMachine, () => false);
    const labels = new Set([...refs].map((ref) => formatLabel(this.#contents.get(ref) as number)));
    const copies = new CopyLister();
    const isClean = (member: SimulatedMember): boolean =>
      labels.symmetricDifference(new Set(copies.list(member).map(({ label }) => label))).size === 0;
    await this.#waitFor("copies are left behind or missing", () => members.every(isClean));
  }

  async checkRestored(start: (machine: StateMachine) => Promise<Node>): Promise<void> {
    const { plan, fleet, mark } = this.#run;
    const machine = defineAlbum(2).create();
    const node = await start(machine);
    // Members keep a deleted file for the backup, but do not copy it to a new disk.
    const hasSameDisks =
      !plan.changes.some(isMembershipChange) &&
      fleet.members.every((one) => !one.wasDamaged) &&
      !plan.faults.includes("diskFull");
    const refs = await this.#checkCluster(node, machine, () => !hasSameDisks);
    if (refs.size > 0) mark("uploads: read after a restore");
  }

  /** Waits until a quiet cluster has exactly the state's uploads, reads them, and returns them. */
  async #checkCluster(node: Node, machine: StateMachine, mayBeLost: (ref: string) => boolean) {
    let refs = new Set<string>();
    await this.#waitFor("an unused upload stays, or one in use is missing", async () => {
      const files = await node.files.list({ prefix: refPrefix }).catch(ignoreCoreError);
      refs = listRefs(machine);
      return files?.length === refs.size && files.every(({ name }) => refs.has(name));
    });
    for (const ref of refs) {
      const expected = createContent(this.#contents.get(ref) as number);
      await this.#waitFor(`${ref} cannot be read`, async () => {
        try {
          return expected.equals(Buffer.concat(await (await node.files.open(ref)).toArray()));
        } catch (error) {
          ignoreCoreError(error);
          return isCoreError(error, "OCTOPII_CORE_FILE_LOST") && mayBeLost(ref);
        }
      });
    }
    return refs;
  }

  /** As in a repeated HTTP request, each attempt uploads again, anywhere, and has the same key. */
  #startAttempt(number: number, content: number, attempt: number): void {
    const member = this.#random.pick(this.#run.fleet.members);
    const isRemote = !member.isStarted || this.#random.chance(1, 4);
    const target = isRemote ? this.#remote.client : (member.node as Node);
    const work = this.#request(target, number, content, attempt === 1).catch((error: unknown) => {
      if (isRejection(error)) return;
      ignoreCoreError(error);
      if (isCoreError(error, "OCTOPII_CORE_FILE_NOT_FOUND")) this.#run.mark("uploads: expired");
      if (attempt < maxAttempts && this.#isFaultPhase)
        this.#startAttempt(number, content, attempt + 1);
    });
    this.#track(isRemote ? this.#remote.process : member.process, work);
  }

  async #request(
    target: Node | RemoteClient["client"],
    number: number,
    content: number,
    isFirst: boolean,
  ): Promise<void> {
    const { world, mark, violate } = this.#run;
    const ref = await target.files.upload(createContent(content));
    const known = [...this.#contents].find(([one, value]) => one === ref || value === content);
    if (known !== undefined && (known[0] !== ref || known[1] !== content))
      violate("uploads: reference", `content ${content} is named ${ref}, beside ${known}`);
    this.#contents.set(ref, content);
    if (number % 8 === 4) return;
    if (isFirst) await sleep(world.scheduler(), this.#random.exponential(2 * graceMs));
    const { store } = client(target);
    const input = { number, ref };
    if (number % 3 !== 0) await store(input, { idempotencyKey: `${number}` });
    else
      await store(input, { timeoutMs: 1 + (number % 20) }).catch(async (error: unknown) => {
        if (!canRetry(error)) throw error;
        await store(input, { again: error });
        mark("uploads: stored with again");
      });
    mark("uploads: stored");
  }

  async #purge(): Promise<void> {
    const counts = await this.#remote.client.purgeUploads().catch(ignoreCoreError);
    if (counts?.deletedCount) this.#run.mark("uploads: purged");
  }

  /** Copies a member's disk as a power failure would leave it, and makes a cluster of the copy. */
  #startRecovery({ id, process, isStarted, wasDamaged, node }: SimulatedMember): void {
    if (
      this.#hasRecovered ||
      !isStarted ||
      wasDamaged ||
      (node?.status().appliedIndex ?? 0) < minRecoveredIndex
    )
      return;
    this.#hasRecovered = true;
    const identity = { name: "recovered", cluster: "simulated", nodeId: id };
    const host = this.#run.world.process("recovered", { identity });
    host.disk.restore(process.disk.durableImage());
    const { clock, scheduler, random, fileSystem } = host;
    // The members would raise an alarm about a second cluster. Healing the network ends any
    // partition, so the copy's transport refuses to dial instead.
    const transport = Object.assign(host.createTransport(), {
      connect: () => Promise.reject(new Error("The other members are gone.")),
    });
    const system = { clock, scheduler, random, fileSystem, logger: noopLogger };
    const members = [{ id, address: "recovered:7000" }];
    const options = { cluster: "simulated", id, members, directory: "/data" };
    const recover = async (): Promise<void> => {
      const { missingFiles = [] } = await recoverCluster(options, system);
      const stateMachine = defineAlbum(2).create();
      const runContained = (work: () => unknown) => work();
      await using recovered = createNode(options, {
        ...system,
        transport,
        stateMachine,
        runContained,
      });
      await recovered.start();
      await this.#checkCluster(recovered, stateMachine, (ref) => missingFiles.includes(ref));
      this.#run.mark("uploads: recovered by force");
    };
    this.#track(host, recover());
  }

  #track(process: SimulatedProcess, work: Promise<void>): void {
    const call = { process };
    this.#pending.add(call);
    void work
      .catch((error: unknown) => this.#run.violate("uploads: call", getStack(error)))
      .finally(() => this.#pending.delete(call));
  }

  async #waitFor(problem: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const { world } = this.#run;
    const deadline = world.now() + maxWaitMs;
    while (!(await isDone())) {
      if (world.now() > deadline) throw new Error(problem);
      await sleep(world.scheduler(), pollMs);
    }
  }
}

function ignoreCoreError(error: unknown): undefined {
  if (!isCoreError(error)) throw error;
}
