import type { DiskImage, SeededRandom, World } from "@octopii/testing";
import { isWalrusError, openWalrus } from "@octopii/walrus";
import { logDirectory, type SimulatedMember } from "../cluster/simulated-member.ts";
import { chainHash } from "../oracles/entry-hash.ts";
import { OracleViolation } from "../oracles/violation.ts";
import { readStoredLog, type StoredLog, startReaderProcess } from "./stored-logs.ts";

/** Number of bits to flip, one at a time. */
const flips = 3;
/** The first flip is this close to the end of the log, where it looks most like a torn write. */
const endBytes = 64;

/**
 * Flips bits in a stopped node's log, one at a time. Reading the log must then either report
 * corruption or return the same contents (invariant: corruption is not a torn write).
 *
 * The log is either cleanly closed, or followed by one more durable record, or left as after a
 * crash. The first two prove that its end was durable, so there the first change zeroes the last
 * byte, exactly as a torn write would.
 * @param log - the contents before any flip.
 */
export async function checkBitRot(
  world: World,
  member: SimulatedMember,
  log: StoredLog,
  random: SeededRandom,
): Promise<void> {
  const { disk } = member.process;
  const before = disk.durableImage();
  const ending = random.pick(["closed", "followed", "crashed"] as const);
  if (ending === "followed") await appendAndCrash(world, member);
  if (ending === "crashed")
    disk.restore(new Map([...before].filter(([path]) => path !== `${logDirectory}/closed.mark`)));
  const whole = disk.durableImage();
  const places = findSegmentRanges(before, whole);
  for (let flip = 0; flip < flips && places.length > 0; flip++) {
    const { path, bytes } =
      flip === 0 ? places.reduce((a, b) => (a.path > b.path ? a : b)) : random.pick(places);
    const file = before.get(path) as Uint8Array;
    const isZeroed = flip === 0 && ending !== "crashed";
    const offset = isZeroed
      ? file.findLastIndex((byte) => byte !== 0)
      : bytes - 1 - random.below(flip === 0 ? Math.min(bytes, endBytes) : bytes);
    disk.flipByte(path, offset, isZeroed ? (file[offset] as number) : 1 << random.below(8));
    const found = await readStoredLog(world, member);
    disk.restore(whole);
    if (found === null) continue;
    const [held, holds] = [summarize(log), summarize(found)];
    if (held === holds) continue;
    throw new OracleViolation(
      "bit rot",
      `a changed byte at offset ${offset} of ${path} on ${member.host} went undetected: the log changed from ${held} to ${holds}`,
    );
  }
  disk.restore(before);
}

/** Includes the hard state, because that is usually the last record of a log. */
const summarize = ({ compactedIndex, lastIndex, hardState, entries }: StoredLog): string =>
  `${compactedIndex + 1} to ${lastIndex} (hash ${entries.reduce((hash, entry) => chainHash(hash, entry), 0)}) with ${JSON.stringify(hardState)}`;

/** Returns the segment ranges that existed in `before`. Later bytes are not compared. */
function findSegmentRanges(
  before: DiskImage,
  whole: DiskImage,
): { readonly path: string; readonly bytes: number }[] {
  return [...before]
    .filter(
      ([path, bytes]) =>
        path.startsWith(`${logDirectory}/`) &&
        path.endsWith(".wal") &&
        bytes.length > 0 &&
        whole.has(path),
    )
    .map(([path, bytes]) => ({ path, bytes: bytes.length }));
}

/** Durably appends one small record to an unused topic, then kills the process. */
async function appendAndCrash(world: World, member: SimulatedMember): Promise<void> {
  const process = startReaderProcess(world, member);
  const fileSystem = process.mount(member.process.disk);
  const { clock, scheduler, random } = process;
  try {
    const walrus = await openWalrus(
      { directory: logDirectory },
      { fileSystem, clock, scheduler, random },
    );
    await walrus.append("probe", new Uint8Array([1]));
  } catch (error) {
    if (!isWalrusError(error)) throw error;
    throw new OracleViolation(
      "stored log",
      `the log of ${member.host} cannot be reopened: ${error.message}`,
    );
  } finally {
    process.kill();
  }
}
