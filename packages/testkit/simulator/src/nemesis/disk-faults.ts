import type { DiskOperation, DiskOptions } from "@octopii/testing";
import { dataDirectory } from "../cluster/simulated-member.ts";
import type { dataLossFaults as dataLossKinds, diskFaults as kinds } from "../plan/kinds.ts";
import { getHealthyDiskConfig } from "../plan/plan.ts";
import { drawStallMs, type FaultAction, type FaultContext, type Injection } from "./fault.ts";
import { countUsedBytes, restartOnCorruptDisk } from "./lost-disks.ts";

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

/** A stall cannot be cancelled, so it is applied in slices until it or the fault phase ends. */
const stallSliceMs = 250;

/** Disk faults that are transient or are reported to the node. */
export const diskFaults: Readonly<Record<(typeof kinds)[number], FaultAction>> = {
  slowDisk: (context, injection) => {
    const stall = (leftMs: number): void => {
      injection.member.process.disk.stall(Math.min(leftMs, stallSliceMs + 1));
      if (leftMs > stallSliceMs) context.later(stallSliceMs, () => stall(leftMs - stallSliceMs));
    };
    stall(drawStallMs(injection));
    return true;
  },
  latency: (context, injection) => {
    const slow = { minMs: 0, meanMs: injection.random.pick([2, 20, 100]) };
    // If all disks are slower than the network, a message sent before its fsync has time to spread.
    const members = injection.random.chance(1, 2) ? context.fleet.members : [injection.member];
    for (const member of members)
      reconfigure(
        context,
        { ...injection, member },
        { readLatency: slow, writeLatency: slow, syncLatency: slow, metadataLatency: slow },
      );
    return true;
  },
  ioError: (_context, injection) => fail(injection, injection.random.pick(failing), "EIO"),
  // The unsynced pages are dropped and the next fsync succeeds. Durable writes also sync.
  failedSync: (_context, injection) =>
    fail(injection, injection.random.pick(["sync", "write"] as const), "EIO"),
  // The first sectors are written before the disk is full.
  shortWrite: (_context, injection) => fail(injection, "write", "ENOSPC"),
  diskFull: (context, injection) =>
    limit(context, injection, { capacityBytes: injection.random.pick([0, 100_000]) }),
  tooManyFiles: (context, injection) =>
    limit(context, injection, { maxOpenFiles: injection.random.pick([1, 3]) }),
  rotOnRead: (_context, { member, random, onHit }) => {
    // A starting node would repair itself, which the oracles expect only from repairable faults.
    if (member.process.state !== "running" || !member.isStarted) return false;
    member.diskFaultCount++;
    member.process.disk.failSilently("rotOnRead", {
      path: dataDirectory,
      skip: random.below(3),
      onTrigger: onHit,
    });
    return "armed";
  },
};

/** Disk faults that permanently destroy a member's log. */
export const dataLossFaults: Readonly<Record<(typeof dataLossKinds)[number], FaultAction>> = {
  rotAtRest: (context, injection) => {
    const { member, random } = injection;
    const { disk } = member.process;
    const isThere = (path: string): boolean =>
      path.startsWith(dataDirectory) && disk.readCached(path) !== null;
    const files = [...disk.durableImage()].filter(
      ([path, bytes]) => bytes.length > 0 && isThere(path),
    );
    if (files.length === 0 || !context.atlas.mayLoseData(member)) return false;
    // A node that is still starting would read the corruption and repair itself, which the oracles
    // expect only from the repairable faults.
    if (member.process.state === "running" && !member.isStarted) return false;
    context.atlas.markLost(member);
    const [path, bytes] = random.pick(files);
    // Segments are preallocated with zeros, so prefer the used part.
    const used = countUsedBytes(bytes);
    disk.flipByte(
      path,
      random.below(used > 0 && random.chance(7, 8) ? used : bytes.length),
      1 << random.below(8),
    );
    restartOnCorruptDisk(context, injection);
    return true;
  },
  misdirectedWrite: (context, injection) => {
    const { member, random } = injection;
    const isRunning = member.process.state === "running" && member.isStarted;
    if (!isRunning || !context.atlas.mayLoseData(member)) return false;
    context.atlas.markLost(member);
    const onTrigger = (): void => {
      injection.onHit();
      restartOnCorruptDisk(context, injection);
    };
    member.process.disk.failSilently("misdirect", {
      path: dataDirectory,
      skip: random.below(5),
      onTrigger,
    });
    return "armed";
  },
};

function fail(
  { member, random, onHit }: Injection,
  operation: DiskOperation,
  code: string,
): "armed" {
  member.diskFaultCount++;
  member.process.disk.failNext(operation, {
    code,
    skip: random.pick([0, 0, 1, 5]),
    times: random.pick([1, 1, 3]),
    onTrigger: onHit,
  });
  return "armed";
}

/** Applies a resource limit. It counts as a hit only if an operation runs into it. */
function limit(context: FaultContext, injection: Injection, options: DiskOptions): "armed" {
  const { disk } = injection.member.process;
  const before = disk.resourceErrorCount;
  injection.member.diskFaultCount++;
  reconfigure(context, injection, options, () => {
    if (disk.resourceErrorCount > before) injection.onHit();
  });
  return "armed";
}

function reconfigure(
  context: FaultContext,
  { member, durationMs }: Injection,
  options: DiskOptions,
  then?: () => void,
): void {
  const { disk } = member.process;
  member.diskConditions.add(options);
  disk.configure(options);
  context.undo(durationMs, () => {
    member.diskConditions.delete(options);
    for (const left of [getHealthyDiskConfig(context.plan), ...member.diskConditions])
      disk.configure(left);
    then?.();
  });
}

/** Damaged rows. The node repairs them from its own log, so any number of nodes may have them. */
export const storeFaults: Readonly<Record<"rowRot", FaultAction>> = {
  rowRot: (context, { member, random }) => {
    const service = member.isStarted ? member.service : null;
    const rot = service !== null && "rowRot" in service ? service.rowRot : undefined;
    if (rot?.flip(random) !== true) return false;
    context.undo(60_000, () => rot.heal());
    return true;
  },
};
