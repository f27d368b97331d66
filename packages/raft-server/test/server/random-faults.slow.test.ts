import { createRandom, type SeededRandom } from "@octopii/testing";
import { expect, it } from "vitest";
import { createCluster, toMembers } from "./cluster.ts";

/** Multiplies the number of seeds. `OCTOPII_TEST_LONG=1` gives 20; another number is used as is. */
const effort =
  process.env.OCTOPII_TEST_LONG === "1" ? 20 : Number(process.env.OCTOPII_TEST_LONG) || 1;
const firstSeed = Number(process.env.OCTOPII_TEST_SEED) || 1;

/** Node 4 is added and removed during a run. */
const ids = [1, 2, 3, 4];
const seeds = Array.from({ length: 3 * effort }, (_, at) => firstSeed + at);
const ignore = (): void => undefined;

/** Increments a counter under random faults. After a lost write, a count would repeat. */
class FaultRun {
  readonly cluster: ReturnType<typeof createCluster>;
  readonly acknowledged: number[] = [];
  readonly #random: SeededRandom;
  readonly #mayLoseQuorum: boolean;
  readonly #directories = new Map<number, string>();
  /** The first node to acknowledge a write. It is never wiped, or a new cluster could form. */
  #survivor = 0;
  /** The wiped node that has not been repaired yet, or 0. */
  #wiped = 0;

  constructor(seed: number, mayLoseQuorum: boolean) {
    this.cluster = createCluster(seed);
    this.#random = createRandom(seed);
    this.#mayLoseQuorum = mayLoseQuorum;
  }

  start(id: number, members: readonly number[]): Promise<void> {
    return this.cluster.start(
      id,
      { directory: this.#directories.get(id) ?? "/data" },
      {
        members: toMembers(...members),
        snapshotThreshold: this.#random.pick([3, 1_000]),
        trailingEntries: 1,
      },
    );
  }

  async step(): Promise<void> {
    const { world, servers } = this.cluster;
    // The short delays interrupt the bootstrap, writes and repairs.
    await world.runFor(this.#random.below(this.#random.pick([20, 300, 3_000])));
    if (servers.get(this.#wiped)?.node.isRecovering === false) this.#wiped = 0;
    this.#write();
    await world.runFor(this.#random.below(40));
    const id = this.#random.pick(this.#survivor === 0 ? [1, 2, 3] : ids);
    if (this.#random.chance(3, 10) && this.#mayWipe(id)) await this.#wipeAfterWrite(id);
    else await this.#injectFault(id);
  }

  #write(): void {
    for (const [id, { node }] of this.cluster.servers) {
      expect(node.stoppedBy).toBeNull();
      if (node.leaderId !== id) continue;
      node.propose(Uint8Array.of(1)).then((count) => {
        this.#survivor ||= id;
        this.acknowledged.push(count);
      }, ignore);
      if (this.#survivor !== 0 && this.#random.chance(1, 10))
        (node.isMember(4) ? node.removeMember(4) : node.addVoter(4)).catch(ignore);
    }
  }

  /** Leaves a write only on an isolated leader, so that a vote of the wiped node would lose it. */
  async #wipeAfterWrite(id: number): Promise<void> {
    const { world, servers } = this.cluster;
    const leader = servers.get(id)?.node.leaderId ?? 0;
    if (leader === 0 || leader === id) return;
    world.network.heal();
    world.network.isolate(`n${ids.find((one) => one !== id && one !== leader)}`);
    this.#write();
    await world.runFor(100);
    world.network.heal();
    world.network.isolate(`n${leader}`);
    this.#wipe(id);
    for (const one of ids) if (one !== leader) await this.start(one, ids);
    await world.runFor(4_000);
    this.#write();
    await world.runFor(100);
    world.network.heal();
  }

  #wipe(id: number): void {
    this.#directories.set(id, `/data-${this.#random.uint32()}`);
    this.#wiped = id;
  }

  async #injectFault(id: number): Promise<void> {
    const { world, servers, crash } = this.cluster;
    const fault = this.#random.pick(["isolate", "heal", "heal", "restart", "wipe", "crash"]);
    if (fault === "isolate" || fault === "heal") world.network.heal();
    if (fault === "isolate") world.network.isolate(`n${id}`);
    if (fault === "wipe" && this.#mayWipe(id)) this.#wipe(id);
    if (fault === "restart" || fault === "wipe" || fault === "crash") crash(id);
    if (fault === "crash") return;
    // Once there is data, `members` grows with each restart, as in a rolling deployment.
    const members = this.#survivor === 0 ? [1, 2, 3] : ids;
    for (const one of members) if (!servers.has(one)) await this.start(one, members);
  }

  #mayWipe(id: number): boolean {
    if (this.#survivor === 0 || id === this.#survivor) return false;
    const isVoting = (one: number) => this.cluster.servers.get(one)?.node.isRecovering === false;
    return this.#mayLoseQuorum || (this.#wiped === 0 && [1, 2, 3].every(isVoting));
  }
}

/** Returns the cluster after the faults, with all nodes running, and whether it accepts writes. */
async function runFaults(seed: number, mayLoseQuorum: boolean) {
  const run = new FaultRun(seed, mayLoseQuorum);
  const { cluster, acknowledged } = run;
  for (const id of [1, 2, 3]) await run.start(id, [1, 2, 3]);
  for (let step = 0; step < 200 && acknowledged.length === 0; step++) await run.step();
  expect(acknowledged).not.toEqual([]);
  for (let step = 0; step < 30; step++) await run.step();
  cluster.world.network.heal();
  for (const id of ids) await run.start(id, ids);
  const count = (await cluster.increment()) ?? (await cluster.increment());
  expect(acknowledged).toEqual([...new Set(acknowledged)]);
  if (count !== null) expect(count).toBeGreaterThan(Math.max(...acknowledged));
  return { cluster, isAvailable: count !== null };
}

it.each(seeds)("repairs one wiped server at a time, with seed %i", async (seed) => {
  const { cluster, isAvailable } = await runFaults(seed, false);
  expect(isAvailable).toBe(true);
  const leader = await cluster.findLeader();
  const configuration = leader?.status().configuration;
  for (const id of configuration?.voters ?? []) {
    const { node } = cluster.getServer(id);
    expect([node.isRecovering, node.status().configuration]).toEqual([false, configuration]);
  }
});

it.each(seeds)("loses no write when several servers are wiped, with seed %i", async (seed) => {
  await runFaults(seed, true);
});
