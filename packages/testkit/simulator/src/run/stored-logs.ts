import { getErrorCode } from "@octopii/common";
import type { Entry, HardState, Index } from "@octopii/raft";
import { WalLogStorage } from "@octopii/raft-server";
import type { SimulatedDisk, SimulatedProcess, World } from "@octopii/testing";
import { isWalrusError, openWalrus } from "@octopii/walrus";
import { logDirectory, type SimulatedMember } from "../cluster/simulated-member.ts";
import { writeNumber } from "../oracles/disk-inspector.ts";

/** The ID of the only Raft group. */
const group = 0;
const maxReadBytes = 1024 * 1024;

/** A log as read from its files. */
export interface StoredLog {
  readonly hardState: HardState | null;
  readonly compactedIndex: Index;
  readonly lastIndex: Index;
  readonly entries: readonly Entry[];
}

/**
 * Reads a member's log from another machine that mounts its disk. The member's process must be
 * dead.
 * @returns null if the log reports corruption. Other errors are thrown.
 */
export async function readStoredLog(
  world: World,
  member: SimulatedMember,
): Promise<StoredLog | null> {
  const process = startReaderProcess(world, member);
  try {
    return await readLog(process, member);
  } catch (error) {
    if (
      isWalrusError(error, "OCTOPII_WALRUS_CORRUPT") ||
      isWalrusError(error, "OCTOPII_WALRUS_UNSUPPORTED_VERSION")
    )
      return null;
    if (getErrorCode(error) === "OCTOPII_RAFT_UNREADABLE_RECORD") return null;
    throw error;
  } finally {
    process.kill();
  }
}

/**
 * Whether a record with this payload (and index, if given) would survive a power failure. Source:
 * packages/walrus/FORMAT.md.
 */
export function holdsRecord(disk: SimulatedDisk, payload: Uint8Array, index?: Index): boolean {
  if (index === undefined) return disk.containsDurable(logDirectory, payload);
  // Seven index bytes and a zero, followed by the checksum.
  const bytes = new Uint8Array(8);
  writeNumber(bytes, 0, index);
  return disk.containsDurable(logDirectory, payload, { bytes, gap: 8 });
}

/** Returns a new process on a separate machine, for reading the member's disk. */
export function startReaderProcess(world: World, member: SimulatedMember): SimulatedProcess {
  const process = world.process(`${member.host}-reader`);
  return process.state === "dead" ? process.restart() : process;
}

async function readLog(process: SimulatedProcess, member: SimulatedMember): Promise<StoredLog> {
  const fileSystem = process.mount(member.process.disk);
  const { clock, scheduler, random } = process;
  const walrus = await openWalrus(
    { directory: logDirectory },
    { fileSystem, clock, scheduler, random },
  );
  const storage = new WalLogStorage(walrus);
  const { hardState, compactedIndex, lastIndex } = await storage.load(group);
  const entries: Entry[] = [];
  for (let from = compactedIndex + 1; from <= lastIndex;) {
    const read = await storage.read(group, from, lastIndex, maxReadBytes);
    if (read.length === 0)
      throw new Error(`the log ends at ${lastIndex}, but reading from ${from} returned no entries`);
    entries.push(...read);
    from += read.length;
  }
  await walrus.close();
  return { hardState, compactedIndex, lastIndex, entries };
}
