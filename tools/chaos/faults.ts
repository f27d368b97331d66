import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, statfsSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { findProblem } from "../../bench/src/failover/network.ts";
import type { SeededRandom } from "../../packages/testkit/testing/src/random/seeded-random.ts";
import { type ChaosCluster, type ChaosNode, diskSize } from "./cluster.ts";
import { describeError } from "./history.ts";

export interface FaultContext {
  readonly cluster: ChaosCluster;
  readonly random: SeededRandom;
  /** All nodes in random order, often with the leader first. A fault takes the first ones. */
  readonly targets: readonly [ChaosNode, ...ChaosNode[]];
  /** How long the fault lasts. */
  readonly durationMs: number;
  /** Adds the details of the fault to the history and to the output. */
  report(what: string, nodes: readonly ChaosNode[]): void;
  /** Resolves when every kind of client has made progress since the call. */
  waitForProgress(): Promise<unknown>;
}

export interface Fault {
  readonly name: string;
  /** What the fault changes in the run's namespaces. Without it, the fault needs no privileges. */
  readonly changes?: "network" | "mounts";
  /** Returns why the fault cannot run even in namespaces, or null. */
  readonly probe?: () => string | null;
  /** Injects the fault, and resolves when it has removed the cause. */
  readonly run: (context: FaultContext) => Promise<void>;
}

export const faults: readonly Fault[] = [
  { name: "kill", run: kill },
  { name: "pause", run: pause },
  { name: "slow-turns", run: slowTurns },
  { name: "partition", changes: "network", run: partition },
  { name: "packet-loss", changes: "network", probe: probePacketLoss, run: losePackets },
  { name: "membership", run: changeMembership },
  { name: "full-disk", changes: "mounts", run: fillDisk },
  { name: "corrupt", run: corrupt },
  { name: "wipe", run: wipe },
  { name: "clock", run: stepClocks },
  { name: "deploy", run: deploy },
];

const pickMinority = ({ targets, random }: FaultContext) => targets.slice(0, random.between(1, 2));

async function kill({ targets, random, durationMs, report }: FaultContext): Promise<void> {
  const victims = targets.slice(0, random.pick([1, 1, 2, 3, targets.length]));
  report("SIGKILL", victims);
  await Promise.all(victims.map((node) => node.stop("SIGKILL")));
  await sleep(durationMs);
  for (const node of victims) node.start();
}

async function pause({ targets, random, durationMs, report }: FaultContext): Promise<void> {
  const victims = targets.slice(0, random.between(1, 3));
  report("SIGSTOP", victims);
  for (const node of victims) node.signal("SIGSTOP");
  await sleep(durationMs);
  for (const node of victims) node.signal("SIGCONT");
}

/** Makes one node or all of them busy, and requires that the clients make progress meanwhile. */
async function slowTurns(context: FaultContext): Promise<void> {
  const { targets, random, durationMs, report } = context;
  const victims = targets.slice(0, random.pick([1, targets.length]));
  const setTurns = (turnMs: number): void => {
    for (const node of victims) {
      node.update({ turnMs });
      node.signal("SIGUSR2");
    }
  };
  const turnMs = random.pick([120, 500]);
  report(`turns of ${turnMs} ms`, victims);
  setTurns(turnMs);
  await sleep(durationMs);
  await context.waitForProgress().finally(() => setTurns(0));
}

/** Cuts links between nodes. Clients still reach both sides. */
async function partition(context: FaultContext): Promise<void> {
  const { targets, random, durationMs, report } = context;
  const minority = pickMinority(context);
  const shape = random.pick(["complete", "complete", "inbound", "outbound", "partial"]);
  // In a partial partition, one node still reaches both sides.
  const others = targets.slice(minority.length + (shape === "partial" ? 1 : 0));
  const links = minority.flatMap((inside) =>
    others.flatMap((outside) => [
      ...(shape === "inbound" ? [] : [{ from: inside, to: outside }]),
      ...(shape === "outbound" ? [] : [{ from: outside, to: inside }]),
    ]),
  );
  report(`${shape} partition`, minority);
  // Frames for an unused MAC address are lost without an error to the sender.
  for (const { from, to } of links)
    runOn(from, `ip neighbour replace ${to.host.ip} dev eth0 lladdr 02:00:00:00:00:ff`);
  await sleep(durationMs);
  for (const { from, to } of links) runOn(from, `ip neighbour delete ${to.host.ip} dev eth0`);
}

const createLossRules = (percent: number): string =>
  `add table ip loss; add chain ip loss input { type filter hook input priority 0; }; add rule ip loss input numgen random mod 100 < ${percent} drop`;

function probePacketLoss(): string | null {
  const problem = findProblem(["unshare", "--net", "nft", createLossRules(1)]);
  return problem === null ? null : `it needs nftables (${problem})`;
}

/** Drops packets from peers and from clients. */
async function losePackets({ targets, random, durationMs, report }: FaultContext): Promise<void> {
  const victims = targets.slice(0, random.between(1, targets.length));
  const percent = random.pick([5, 20, 50]);
  report(`${percent}% packet loss`, victims);
  for (const node of victims) runOn(node, `nft ${createLossRules(percent)}`);
  await sleep(durationMs);
  for (const node of victims) runOn(node, "nft delete table ip loss");
}

function runOn({ host }: ChaosNode, command: string): void {
  const [program = "", ...args] = [...host.commandPrefix, ...command.split(" ")];
  execFileSync(program, args, { stdio: "pipe" });
}

async function changeMembership(context: FaultContext): Promise<void> {
  const { cluster, targets, random, durationMs, report } = context;
  const { admin } = cluster;
  const [node] = targets;
  const { id } = node;
  if (random.chance(1, 3)) {
    report("demote and promote", [node]);
    await retry(`demote node ${id}`, () => admin.demote(id));
    await sleep(durationMs);
  } else {
    report("replace with a new member", [node]);
    await retry(`remove node ${id}`, async () => {
      // An earlier attempt with an unknown outcome may have succeeded.
      const { members } = await admin.status(random.pick(targets.slice(1)).address);
      if (members.some((member) => member.id === id)) await admin.remove(id);
    });
    await node.wipe();
    await cluster.renumber(node);
    node.start();
    await retry(`add node ${node.id}`, () => admin.addLearner(node.id, node.address));
  }
  await retry(`promote node ${node.id}`, () => admin.promote(node.id));
}

async function retry(what: string, change: () => Promise<void>): Promise<void> {
  for (const end = performance.now() + 300_000; ; await sleep(200)) {
    const problem = await change().then(() => null, describeError);
    if (problem === null) return;
    if (performance.now() > end) throw new Error(`progress: could not ${what}: ${problem}`);
  }
}

async function fillDisk(context: FaultContext): Promise<void> {
  const victims = pickMinority(context);
  context.report("full disk", victims);
  for (const node of victims) {
    const { blocks, bfree, bsize } = statfsSync(node.data);
    const slackBytes = 4 * 1024 * 1024;
    node.isDamaged = true;
    remount(node, `size=${(blocks - bfree) * bsize + slackBytes}`);
    try {
      writeFileSync(join(node.data, "filler"), Buffer.alloc(2 * slackBytes));
      throw new Error(`The disk of node ${node.id} did not fill up.`);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
    }
  }
  // A snapshot needs new space even while the log writes to preallocated blocks.
  await Promise.allSettled([
    sleep(context.durationMs),
    ...victims.map(({ address }) =>
      context.cluster.admin.snapshotAt(address, { timeoutMs: 2_000 }),
    ),
  ]);
  for (const node of victims) {
    rmSync(join(node.data, "filler"));
    remount(node, diskSize);
  }
}

function remount({ data }: ChaosNode, size: string): void {
  execFileSync("mount", ["-o", `remount,${size}`, data], { stdio: "pipe" });
}

async function corrupt(context: FaultContext): Promise<void> {
  const { random, report } = context;
  for (const node of pickMinority(context)) {
    await node.stop("SIGKILL");
    const listFiles = (folder: string) =>
      readdirSync(join(node.data, folder))
        .map((name) => join(folder, name))
        .filter((name) => statSync(join(node.data, name)).isFile())
        .filter((name) => statSync(join(node.data, name)).size > 0 && !/lock/i.test(name));
    const groups = [listFiles("log"), listFiles("log"), listFiles("snapshots"), ["node.json"]];
    if (node.config.usesLmdb) groups.push(listFiles("state"), listFiles("state"));
    const file = random.pick(random.pick(groups.filter((names) => names.length > 0)));
    const bytes = readFileSync(join(node.data, file));
    const usedBytes = bytes.findLastIndex((byte) => byte !== 0) + 1;
    // The end of a log segment is the hardest to distinguish from a torn write.
    const rangeBytes = random.pick([usedBytes, Math.min(usedBytes, 100)]);
    const offset = Math.max(0, usedBytes - 1 - random.below(Math.max(1, rangeBytes)));
    report(`corrupt ${file} at ${offset}`, [node]);
    bytes.writeUInt8(bytes.readUInt8(offset) ^ (1 << random.below(8)), offset);
    writeFileSync(join(node.data, file), bytes);
    node.isDamaged = true;
    node.start();
    if (node.config.usesLmdb && !file.startsWith("state")) await exposeDamage(context, node);
  }
}

/**
 * A node that resumes from LMDB does not read its older entries or its snapshot, and keeps running
 * if it finds their damage as leader. A later start would quarantine them, and exceed the number of
 * damaged nodes that a quorum allows. So it starts again now without its state, and reads them all.
 */
async function exposeDamage({ cluster }: FaultContext, node: ChaosNode): Promise<void> {
  await retry(`start node ${node.id}`, async () => {
    if (node.isRunning) await cluster.admin.status(node.address, { timeoutMs: 2_000 });
  });
  await node.stop("SIGKILL");
  rmSync(join(node.data, "state"), { recursive: true, force: true });
  node.start();
}

async function wipe(context: FaultContext): Promise<void> {
  const victims = pickMinority(context);
  context.report("wipe", victims);
  await Promise.all(victims.map((node) => node.wipe()));
  for (const node of victims) node.start();
}

async function stepClocks(context: FaultContext): Promise<void> {
  const { random, durationMs, report } = context;
  const victims = pickMinority(context);
  const days = random.pick([-400, -1, 1, 30]);
  report(`clock wrong by ${days} days`, victims);
  for (const clockErrorMs of [days * 86_400_000, 0]) {
    for (const node of victims) {
      node.update({ clockErrorMs });
      node.signal("SIGUSR2");
    }
    if (clockErrorMs !== 0) await sleep(durationMs);
  }
}

/** Restarts the nodes one at a time with the next version, which has a migration. */
async function deploy({ cluster, targets, report }: FaultContext): Promise<void> {
  const version = targets[0].config.version + 1;
  report(`deploy version ${version}`, targets);
  for (const node of targets) {
    await node.stop("SIGTERM");
    node.update({ version });
    node.start();
    await retry(`start node ${node.id}`, async () => {
      await cluster.admin.status(node.address, { timeoutMs: 2_000 });
    });
  }
}
