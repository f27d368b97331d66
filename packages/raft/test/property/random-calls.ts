import { isRaftError, type StateMachine } from "../../src/index.ts";
import type { ResolvedDependencies } from "../../src/node/node-dependencies.ts";
import { Group, type Member, set } from "../node/group.ts";
import { SeededRandom } from "./seeded-random.ts";

const allIds = [1, 2, 3, 4, 5];
const requestTimeoutMs = 1_000;
/** The time within which a call must settle: its timeout plus a margin for the final turns. */
const maxCallMs = requestTimeoutMs + 100;

/** Counts of outcomes, keyed by call name and `done` or the error code. */
export type Outcomes = Map<string, number>;

/** Makes random `RaftNode` calls on a group of complete nodes under crashes and partitions. */
export class RandomCalls {
  readonly #random: SeededRandom;
  readonly #group: Group;
  readonly #outcomes: Outcomes;
  /** Keys whose writes succeeded, and keys whose writes had the outcome `failed`. */
  readonly #confirmed = new Set<string>();
  readonly #failed = new Set<string>();
  readonly #open = new Set<string>();
  #calls = 0;
  #loss = 0;

  private constructor(random: SeededRandom, group: Group, outcomes: Outcomes) {
    this.#random = random;
    this.#group = group;
    this.#outcomes = outcomes;
    for (const member of group.members.values())
      member.sendFilter = () => !random.chance(this.#loss);
  }

  /**
   * Runs one seed.
   * @throws If a call or the group violates a guarantee.
   */
  static async run(seed: number, outcomes: Outcomes): Promise<void> {
    const random = new SeededRandom(seed);
    const group = await openGroup(random);
    const calls = new RandomCalls(random, group, outcomes);
    for (let step = 0; step < 250; step++) {
      await calls.#step();
      await group.advance(random.pick([0, 1, 5, 30, 100]));
      calls.#expectNoneStopped();
    }
    await calls.#expectRecovery();
    await group.close();
  }

  async #step(): Promise<void> {
    const random = this.#random;
    const dice = random.below(100);
    const alive = [...this.#group.members.values()].filter((member) => member.isOpen);
    const member = random.pick(alive);
    const leader = alive.find((one) => one.isLeader) ?? member;
    if (dice < 45) for (let left = random.pick([1, 3, 20]); left > 0; left--) this.#propose(member);
    else if (dice < 55)
      this.#call("readIndex", member.node.readIndex({ lease: random.chance(0.5) }));
    else if (dice < 75) this.#callAdmin(member, leader);
    else await this.#injectFault(member, alive.length);
  }

  #propose({ node }: Member): void {
    const key = `key ${this.#calls}`;
    this.#call("propose", node.propose(set(key)), maxCallMs, (error) => {
      if (error === null) this.#confirmed.add(key);
      else if (isRaftError(error) && error.outcome === "failed") this.#failed.add(key);
    });
  }

  #callAdmin({ node }: Member, { node: leader }: Member): void {
    const random = this.#random;
    const [id, other] = [random.pick(allIds), random.pick(allIds)];
    const limit = random.chance(0.5) ? { timeoutMs: 600 } : {};
    const calls: (() => void)[] = [
      () => this.#call("transferLeadership", leader.transferLeadership(id)),
      () => this.#call("addVoter", leader.addVoter(id, limit), Number.POSITIVE_INFINITY),
      () => this.#call("addLearner", leader.addLearner(id)),
      () => this.#call("removeMember", leader.removeMember(id)),
      () =>
        id !== other &&
        this.#call(
          "replaceMember",
          leader.replaceMember(id, other, limit),
          Number.POSITIVE_INFINITY,
        ),
      () => this.#call("snapshot", node.snapshot()),
      () => node.campaign(),
    ];
    random.pick(calls)();
  }

  async #injectFault(member: Member, alive: number): Promise<void> {
    const random = this.#random;
    const away = allIds.filter((id) => !this.#group.member(id).isOpen);
    const dice = random.below(10);
    if (dice < 1 && alive > 3) await member.crash();
    else if (dice < 4 && away.length > 0) await this.#group.start(random.pick(away));
    else if (dice < 5) this.#group.hub.isolate(member.id);
    else if (dice < 9) this.#group.hub.heal();
    else this.#loss = random.pick([0, 0.05, 0.3]);
  }

  /**
   * Records the outcome of a call and whether it settled in time.
   * @param ended - Called with the error, or null on success.
   */
  #call(
    name: string,
    call: Promise<unknown>,
    withinMs = maxCallMs,
    ended: (error: unknown) => void = () => undefined,
  ): void {
    const { clock } = this.#group.time;
    const startedAt = clock.now();
    const id = `call ${this.#calls++}, ${name} at ${startedAt} ms`;
    this.#open.add(id);
    const settle = (error: unknown): void => {
      const outcome = `${name}: ${error === null ? "done" : isRaftError(error) ? error.code : error}`;
      this.#outcomes.set(outcome, (this.#outcomes.get(outcome) ?? 0) + 1);
      // Late calls stay in the set and are reported at the end.
      if (clock.now() - startedAt <= withinMs) this.#open.delete(id);
      ended(error);
    };
    call.then(() => settle(null), settle);
  }

  #expectNoneStopped(): void {
    for (const { id, isOpen, node } of this.#running())
      if (isOpen && node.stoppedBy !== null)
        throw new Error(`node ${id} stopped: ${node.stoppedBy}`);
  }

  #running(): Member[] {
    return [...this.#group.members.values()].filter((member) => member.isOpen);
  }

  /**
   * Heals the group and checks that it works, and that every member has all successful writes and
   * no failed ones.
   */
  async #expectRecovery(): Promise<void> {
    const group = this.#group;
    this.#loss = 0;
    group.hub.heal();
    for (const id of allIds) if (!group.member(id).isOpen) await group.start(id);
    await group.advance(4_000);
    const [leader, rival] = this.#running().filter((member) => member.isLeader);
    if (leader === undefined || rival !== undefined)
      throw new Error(
        `expected exactly one leader after healing, found: ${leader?.id}, ${rival?.id}`,
      );
    await group.waitFor(leader.node.propose(set("last")));
    await group.advance(1_500);
    const { configuration, lastIndex } = leader.node.status();
    if (configuration.votersOutgoing.length > 0)
      throw new Error("a membership change never completed");
    for (const id of [...configuration.voters, ...configuration.learners])
      this.#expectState(group.member(id), lastIndex);
    await group.advance(3_000);
    if (this.#open.size > 0) throw new Error(`took too long: ${[...this.#open].join("; ")}`);
  }

  #expectState({ id, node, machine }: Member, lastIndex: number): void {
    const { appliedIndex } = node.status();
    if (appliedIndex !== lastIndex)
      throw new Error(`node ${id} has applied ${appliedIndex} of ${lastIndex}`);
    for (const key of this.#confirmed)
      if (machine.get(key) !== key)
        throw new Error(`node ${id} has lost ${key}, which was confirmed`);
    for (const key of this.#failed)
      if (machine.get(key) === key)
        throw new Error(`node ${id} has ${key}, whose write was reported as failed`);
  }
}

/**
 * Opens three initial members and two nodes that may join, with random disk latency and limits low
 * enough to be reached.
 */
async function openGroup(random: SeededRandom): Promise<Group> {
  const maxApplyMs = random.pick([0, 0, 1, 15]);
  const preVote = random.chance(0.9);
  const group = await Group.open({
    writeMs: random.pick([0, 0, 1, 4]),
    options: {
      snapshotThreshold: random.pick([5, 20, 100_000]),
      trailingEntries: random.pick([0, 3, 50]),
      maxCatchUpBytes: random.pick([0, 2_000, 1e9]),
      maxCacheBytes: random.pick([1, 2_000, 1e8]),
      maxApplyBytes: random.pick([1, 4e6]),
      maxAppendBytes: random.pick([1, 200, 1e6]),
      maxEagerAppends: random.pick([1, 4]),
      maxInflightMessages: random.pick([1, 4, 256]),
      leaseReads: random.chance(0.3),
      snapshotStallMs: 200,
      maxUncommittedBytes: random.pick([3_000, 64e6]),
      maxEntryBytes: 1_000,
      preVote,
    },
    dependencies: (_id, dependencies) =>
      maxApplyMs === 0
        ? {}
        : { stateMachine: slowed(dependencies, () => 1 + random.below(maxApplyMs)) },
  });
  await group.start(4);
  await group.start(5);
  return group;
}

/** Wraps the state machine to delay each apply batch. */
function slowed(
  { stateMachine, scheduler }: ResolvedDependencies<string | null>,
  milliseconds: () => number,
): StateMachine<string | null> {
  const apply: StateMachine<string | null>["apply"] = async (entries) => {
    await new Promise<void>((resolve) => void scheduler.setTimer(milliseconds(), resolve));
    return stateMachine.apply(entries);
  };
  return Object.assign(Object.create(stateMachine), { apply });
}
