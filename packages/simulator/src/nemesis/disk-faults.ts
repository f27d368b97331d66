import type { DiskOperation, DiskOptions } from "@octopii/testing";
import { dataDirectory } from "../cluster/simulated-member.js";
import type { damagingFaults as damagingKinds, diskFaults as kinds } from "../plan/kinds.js";
import { restingDisk } from "../plan/resting-disk.js";
import { type FaultAction, type FaultContext, type Strike, standstillMs } from "./fault.js";
import { onEmptyDisk, restartOnDamage } from "./lost-disks.js";

const failing: readonly DiskOperation[] = [
  "open",
  "read",
  "write",
  "write",
  "sync",
  "truncate",
  "readDirectory",
  "rename",
  "remove",
  "syncDirectory",
];

/** A stall cannot be taken back, so it is renewed after this long, until it or all faults are over. */
const stallSliceMs = 250;

/** What disks do that nodes are told of, or that passes. */
export const diskFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  slowDisk: (context, strike) => {
    const stall = (leftMs: number): void => {
      strike.member.process.disk.stall(Math.min(leftMs, stallSliceMs + 1));
      if (leftMs > stallSliceMs) context.later(stallSliceMs, () => stall(leftMs - stallSliceMs));
    };
    stall(standstillMs(strike));
    return true;
  },
  latency: (context, strike) => {
    const slow = { minMs: 0, meanMs: strike.random.pick([2, 20, 100]) };
    // Where messages are faster than all disks, whatever leaves before it is written gets far.
    const members = strike.random.chance(1, 2) ? context.fleet.members : [strike.member];
    for (const member of members)
      reconfigure(
        context,
        { ...strike, member },
        { readLatency: slow, writeLatency: slow, syncLatency: slow, metadataLatency: slow },
      );
    return true;
  },
  ioError: (_context, strike) => fail(strike, strike.random.pick(failing), "EIO"),
  // What it covered is dropped, and the next one succeeds. Durable writes are syncs too.
  failedSync: (_context, strike) =>
    fail(strike, strike.random.pick(["sync", "write"] as const), "EIO"),
  // The first sectors are there, and then the disk is full.
  shortWrite: (_context, strike) => fail(strike, "write", "ENOSPC"),
  diskFull: (context, strike) =>
    limit(context, strike, { capacityBytes: strike.random.pick([0, 100_000]) }),
  tooManyFiles: (context, strike) =>
    limit(context, strike, { maxOpenFiles: strike.random.pick([1, 3]) }),
  rotOnRead: (_context, { member, random, hits }) => {
    // While a node starts, a bad last commit cannot be told from one that was torn: that much is not promised.
    if (member.process.state !== "running" || !member.isStarted) return false;
    member.diskTrouble++;
    member.process.disk.failSilently("rotOnRead", {
      path: dataDirectory,
      skip: random.below(3),
      onStrike: hits,
    });
    return "armed";
  },
};

/** What costs a member its log. */
export const damagingFaults: Readonly<Record<(typeof damagingKinds)[number], FaultAction>> = {
  rotAtRest: (context, strike) => {
    const { member, random } = strike;
    const { disk } = member.process;
    const isThere = (path: string): boolean =>
      path.startsWith(dataDirectory) && disk.readCached(path) !== null;
    const files = [...disk.durableImage()].filter(
      ([path, bytes]) => bytes.length > 0 && isThere(path),
    );
    if (files.length === 0 || !context.atlas.mayDamage(member)) return false;
    context.atlas.damage(member);
    const [path, bytes] = random.pick(files);
    // A segment is filled with zeros far ahead of what it holds.
    const used = bytes.findLastIndex((byte) => byte !== 0) + 1;
    disk.flipByte(
      path,
      random.below(used > 0 && random.chance(7, 8) ? used : bytes.length),
      1 << random.below(8),
    );
    restartOnDamage(context, strike);
    return true;
  },
  misdirectedWrite: (context, strike) => {
    const { member, random } = strike;
    if (member.process.state !== "running" || !context.atlas.mayDamage(member)) return false;
    context.atlas.damage(member);
    const onStrike = (): void => {
      strike.hits();
      restartOnDamage(context, strike);
    };
    member.process.disk.failSilently("misdirect", {
      path: dataDirectory,
      skip: random.below(5),
      onStrike,
    });
    return "armed";
  },
  wipedDisk: (context, { member, durationMs }) => {
    if (!context.atlas.mayDamage(member)) return false;
    member.crash();
    member.process.disk.restore(new Map());
    context.atlas.damage(member);
    context.trials.schedule(onEmptyDisk(context, member, false), durationMs);
    return true;
  },
};

function fail({ member, random, hits }: Strike, operation: DiskOperation, code: string): "armed" {
  member.diskTrouble++;
  member.process.disk.failNext(operation, {
    code,
    skip: random.pick([0, 0, 1, 5]),
    times: random.pick([1, 1, 3]),
    onStrike: hits,
  });
  return "armed";
}

/** A limit does no harm before something runs into it. */
function limit(context: FaultContext, strike: Strike, options: DiskOptions): "armed" {
  const { disk } = strike.member.process;
  const before = disk.shortages;
  strike.member.diskTrouble++;
  reconfigure(context, strike, options, () => {
    if (disk.shortages > before) strike.hits();
  });
  return "armed";
}

function reconfigure(
  context: FaultContext,
  { member, durationMs }: Strike,
  options: DiskOptions,
  then?: () => void,
): void {
  const { disk } = member.process;
  member.diskConditions.add(options);
  disk.configure(options);
  context.undo(durationMs, () => {
    member.diskConditions.delete(options);
    for (const left of [restingDisk(context.plan), ...member.diskConditions]) disk.configure(left);
    then?.();
  });
}
