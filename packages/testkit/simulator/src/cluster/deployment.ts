import { getErrorCode } from "@octopii/common";
import { isCoreError, type Member } from "@octopii/core";
import { listMembers } from "@octopii/raft";
import type { SeededRandom } from "@octopii/testing";
import type { RestartKind } from "../plan/kinds.ts";
import { reachesBootstrapLimit } from "./bootstrap-limit.ts";
import type { RunContext } from "./fleet.ts";
import { getAddress, type MemberOptions, type SimulatedMember } from "./simulated-member.ts";

/** How long a restarted node is cut off. The longest outlasts several election timeouts. */
const partitionMs = [50, 300, 1_500];

/**
 * The operator's work on the machines: it edits `members` and `join`, wipes disks and restarts
 * nodes. It makes mistakes, and corrects one only if a node refuses it.
 */
export class Deployment {
  readonly #run: RunContext;
  /** The wiped members that may still be recovering, with their last index once they were not. */
  readonly #wiped = new Map<SimulatedMember, number | null>();

  constructor(run: RunContext) {
    this.#run = run;
  }

  /** Whether a wiped member may still be recovering. A removal could then cost the quorum. */
  get isRepairing(): boolean {
    return this.#wiped.size > 0;
  }

  /**
   * Notes the wiped members that have been repaired. A crash can undo a repair until its end is
   * durable, so the member must also have acknowledged a later entry.
   */
  trackRepairs(): void {
    const listed = this.#run.fleet.leader()?.status.members;
    for (const [member, repairedIndex] of this.#wiped) {
      const status = member.isStarted && member.hasHistory ? member.node?.status() : undefined;
      const matchIndex = listed?.find(({ id }) => id === member.id)?.matchIndex ?? 0;
      if (status === undefined || status.isRecovering || status.files?.isComplete === false)
        this.#wiped.set(member, null);
      else if (repairedIndex === null) this.#wiped.set(member, status.lastIndex);
      else if (matchIndex > repairedIndex) this.#wiped.delete(member);
    }
  }

  /** Starts a new machine with an empty disk, which waits to be added to the `known` members. */
  addMachine(known: readonly Member[], random: SeededRandom): SimulatedMember {
    const { fleet, plan } = this.#run;
    const makesMistakes = plan.changes.includes("omitJoin");
    const mistake = makesMistakes ? random.pick(["none", "noMembers", "noJoin"]) : "none";
    const member = fleet.add(mistake === "noMembers" ? [] : known, mistake !== "noJoin");
    this.#start(member);
    return member;
  }

  /** Restarts a node that lists only itself with `addedId` in its list, so that it can grow. */
  prepareGrowth(member: SimulatedMember, addedId: number): void {
    if (!member.listsOnlyItself || member.outOfService !== null) return;
    this.#run.mark("single node restarted to grow");
    this.#restart(member, { members: toMembers([member.id, addedId]), join: false });
  }

  /**
   * Restarts a random member with other options or an empty disk, usually behind a partition.
   * @param mayWipe - false while a membership change is in flight.
   * @returns false if no member is eligible.
   */
  restartAny(kind: RestartKind, random: SeededRandom, mayWipe: boolean): boolean {
    const { fleet } = this.#run;
    const running = fleet.members.filter((one) => one.isStarted && one.outOfService === null);
    // Favour the machines with a list of one, and the oldest, which is likely to have had one.
    const alone = running.filter(({ listsOnlyItself }) => listsOnlyItself);
    const ordered = random.chance(1, 2) ? running : random.shuffle(running);
    for (const member of new Set([...alone, ...ordered])) {
      const options = this.#drawOptions(kind, member, random);
      const wantsWipe = kind === "wipe" || random.chance(1, 4);
      const wipes = wantsWipe && mayWipe && this.#canLoseDisk(member);
      if (options === null || (kind === "wipe" && !wipes)) continue;
      const restarted = { options, hasHistory: member.hasHistory && !wipes };
      const others = fleet.members.filter((other) => other !== member);
      if (reachesBootstrapLimit(restarted, member.options, others)) continue;
      if (random.chance(2, 3)) this.#isolate(member, random.pick(partitionMs));
      if (wipes) this.#wipe(member);
      this.#restart(member, options);
      return true;
    }
    return false;
  }

  /**
   * Follows the advice of a node that refused its list of one, and lists the other members.
   * @returns false if `error` is not such a refusal, or if the node should have started.
   */
  correctRefusal(member: SimulatedMember, error: unknown): boolean {
    const { oracle, fleet, mark } = this.#run;
    if (!member.listsOnlyItself) return false;
    const { join } = member.options;
    const ids = listMembers(oracle.configuration.configuration);
    const isAlone = oracle.isMembershipFinal && ids.every((id) => id === member.id);
    const isExpected = join
      ? error instanceof RangeError || isCoreError(error, "OCTOPII_CORE_CONFIGURATION_INVALID")
      : getErrorCode(error) === "OCTOPII_RAFT_SERVER_MEMBERS_MISMATCH" && !isAlone;
    if (!isExpected) return false;
    mark(join ? "join with a list of one refused" : "outdated list of one refused");
    member.configure({ members: toMembers(fleet.members.map(({ id }) => id)), join });
    return true;
  }

  /** Returns null if the step does not apply to the member. */
  #drawOptions(
    kind: RestartKind,
    { id, options, earlierOptions, listsOnlyItself }: SimulatedMember,
    random: SeededRandom,
  ): MemberOptions | null {
    // Replacing a list of one by chance would hide that the node should have refused it.
    if (listsOnlyItself && (kind === "revertOptions" || kind === "updateOptions")) return null;
    switch (kind) {
      case "wipe":
        return options;
      case "omitJoin":
        return options.join ? { ...options, join: false } : null;
      case "revertOptions":
        if (earlierOptions.length === 0) return null;
        return random.pick(random.chance(1, 2) ? earlierOptions.slice(0, 1) : earlierOptions);
      case "updateOptions": {
        const ids = listMembers(this.#run.oracle.configuration.configuration);
        return ids.includes(id) ? { members: toMembers(ids), join: false } : null;
      }
    }
  }

  /** Whether a quorum of intact voters would remain to repair the member. */
  #canLoseDisk(member: SimulatedMember): boolean {
    const { oracle, fleet } = this.#run;
    const { configuration } = oracle.configuration;
    if (!fleet.isBootstrapped || !oracle.isMembershipFinal || this.#wiped.has(member)) return false;
    if (!listMembers(configuration).includes(member.id)) return false;
    const lost = [member, ...this.#wiped.keys()];
    const lostVoters = lost.filter(({ id }) => configuration.voters.includes(id));
    return 2 * lostVoters.length < configuration.voters.length;
  }

  #wipe(member: SimulatedMember): void {
    member.crash();
    member.process.disk.restore(new Map());
    member.wasDamaged = true;
    this.#wiped.set(member, null);
    this.#run.oracle.loseData(member.id, 0, 0, true);
    this.#run.world.note(member.host, "operator:wipe", member.id);
    if (member.id === 1 && this.#run.plan.nodes === 1) this.#run.mark("first member wiped");
  }

  #isolate({ host }: SimulatedMember, durationMs: number): void {
    const { world } = this.#run;
    const fault = world.network.isolate(host);
    world.scheduler().setTimer(durationMs, () => fault.heal());
  }

  #restart(member: SimulatedMember, options: MemberOptions): void {
    member.kill();
    member.configure(options);
    this.#start(member);
  }

  /** `createNode` throws for invalid options, whereas other refusals reject the start. */
  #start(member: SimulatedMember): void {
    try {
      member.start();
    } catch (error) {
      if (!this.correctRefusal(member, error)) throw error;
      member.kill();
      member.start();
    }
  }
}

const toMembers = (ids: readonly number[]): Member[] =>
  ids.map((id) => ({ id, address: getAddress(id) }));
