import type { SeededRandom } from "../../../packages/testkit/testing/src/index.ts";
import type { DirectoryCluster } from "./directory-cluster.ts";
import type { SimulatedDirectory } from "./simulated-directory.ts";

type Fault = (cluster: DirectoryCluster, random: SeededRandom) => Promise<void>;

const maxDirectoriesPerId = 3;
/** Enough for a healthy cluster to move a vote. */
const moveMs = 1_500;
/** From less than a tick to several election timeouts. */
const durationsMs = [30, 150, 500, 1_200];

/** The faults that give a node ID several directories. None destroys or copies a directory. */
export const directoryFaults: Readonly<Record<string, Fault>> = {
  /** Starts a second process, at the member's address for all, some or none of its peers. */
  async duplicateProcess(cluster, random) {
    const directory = drawSpare(cluster, random.pick(cluster.ids), random);
    const dialers = random.pick([cluster.ids, [random.pick(cluster.ids)], []]);
    if (dialers.length > 0) cluster.moveAddress(directory, dialers);
    else cluster.findVoter(directory.id)?.stop();
    directory.start();
    await cluster.wait(random.pick(durationsMs));
    cluster.findVoter(directory.id)?.start();
  },

  /** Starts some members once without their volumes. */
  async lateMount(cluster, random) {
    const ids = random.shuffle([...cluster.ids]).slice(random.between(1, cluster.ids.length - 1));
    const volumes = ids.flatMap((id) => cluster.findVoter(id) ?? []);
    for (const { id } of volumes) cluster.mount(drawSpare(cluster, id, random));
    await cluster.wait(random.pick(durationsMs));
    for (const volume of volumes) cluster.mount(volume);
  },

  /** Starts all members without their volumes, on empty directories if the run has few so far. */
  async lateMountOfAll(cluster, random) {
    const { ids, directories } = cluster;
    const isNew = directories.length <= (maxDirectoriesPerId - 1) * ids.length;
    for (const id of ids) cluster.mount(isNew ? cluster.add(id) : drawSpare(cluster, id, random));
    await cluster.wait(700);
    mountVoters(cluster);
  },

  /** Lets a replaced directory and its successor campaign at once. Both receive the votes. */
  async rivalCandidates(cluster, random) {
    const old = await replaceVoter(cluster, random);
    if (old === undefined) return;
    const { network } = cluster.world;
    network.isolate(old.host);
    old.start();
    await cluster.wait(600);
    const { leader } = cluster;
    leader?.stop();
    network.heal();
    network.isolate(old.host, "out");
    cluster.isMisdelivering = cluster.isStandalone;
    await cluster.wait(600, () => cluster.leader !== undefined);
    await cluster.wait(100);
    network.heal();
    leader?.start();
  },

  /** Replaces an unreachable member, whose process keeps running and returns for an election. */
  async returningDirectory(cluster, random) {
    const old = await replaceVoter(cluster, random);
    if (old === undefined) return;
    cluster.world.network.heal();
    old.start();
    cluster.sometimes("replaced directory returned");
    if (random.chance(1, 3)) cluster.mount(old);
    await restartLeader(cluster, random);
  },

  /** Leaves the leader with only directories that have no vote, including a replaced one. */
  async falseQuorum(cluster, random) {
    const old = await replaceVoter(cluster, random);
    const { leader, oracle, directories } = cluster;
    if (old === undefined || leader === undefined || leader.id === old.id) return;
    const { network } = cluster.world;
    network.heal();
    cluster.mount(old);
    // The leader must be connected to the old directory, but must not yet have moved the vote back.
    await cluster.wait(moveMs, () => old.node?.status().leaderId === leader.id);
    const voters = directories.filter((one) => one !== leader && oracle.hasVote(one));
    const others = directories.filter((one) => !voters.includes(one));
    network.partition(listHosts(voters), listHosts(others));
    for (const voter of voters) voter.start();
    await cluster.wait(1_200);
    network.heal();
  },

  async splitDirectories(cluster, random) {
    for (const directory of cluster.directories) if (random.chance(1, 2)) directory.start();
    cluster.world.network.splitInHalves(listHosts(cluster.directories), random);
    await cluster.wait(random.pick(durationsMs));
  },

  /** Transfers leadership to a member while one of its directories replaces another. */
  async transferDuringMove(cluster, random) {
    const id = random.pick(cluster.ids);
    cluster.mount(drawSpare(cluster, id, random));
    await cluster.wait(random.pick([0, 0, 100, 300]));
    cluster.leader?.node?.transferLeadership(id).catch(() => cluster.sometimes("transfer failed"));
    await cluster.wait(300);
  },

  restartLeader,
};

/** Heals the network, and runs one directory of each member: the one with the vote, if any has. */
export function mountVoters(cluster: DirectoryCluster): void {
  cluster.world.network.heal();
  for (const id of cluster.ids)
    cluster.mount(cluster.findVoter(id) ?? (cluster.list(id).at(-1) as SimulatedDirectory));
}

async function restartLeader(cluster: DirectoryCluster, random: SeededRandom): Promise<void> {
  const { leader } = cluster;
  leader?.stop();
  await cluster.wait(random.pick(durationsMs));
  leader?.start();
  await cluster.wait(500, () => cluster.leader !== undefined);
}

/**
 * Isolates a voter, and waits until the leader has cleared its vote or finished moving it.
 * @returns the old directory, or undefined if it has kept the vote.
 */
async function replaceVoter(
  cluster: DirectoryCluster,
  random: SeededRandom,
): Promise<SimulatedDirectory | undefined> {
  mountVoters(cluster);
  const old = cluster.findVoter(random.pick(cluster.ids));
  if (old === undefined) return undefined;
  const spare = drawSpare(cluster, old.id, random);
  if (random.chance(1, 2)) old.stop();
  else cluster.world.network.isolate(old.host);
  cluster.moveAddress(spare);
  spare.start();
  if (!(await cluster.wait(moveMs, () => !cluster.oracle.hasVote(old)))) return undefined;
  if (random.chance(1, 3)) return old;
  if (await cluster.wait(moveMs, () => cluster.oracle.hasVote(spare)))
    cluster.sometimes("vote moved");
  await cluster.wait(random.pick([0, 150, 150]));
  return old;
}

/** Returns a new or earlier directory of a member that does not have its vote. */
function drawSpare(
  cluster: DirectoryCluster,
  id: number,
  random: SeededRandom,
): SimulatedDirectory {
  const all = cluster.list(id);
  const spares = all.filter((directory) => !cluster.oracle.hasVote(directory));
  const isNew = spares.length === 0 || (all.length < maxDirectoriesPerId && random.chance(1, 2));
  return isNew ? cluster.add(id) : random.pick(spares);
}

const listHosts = (directories: readonly SimulatedDirectory[]): string[] =>
  directories.map(({ host }) => host);
