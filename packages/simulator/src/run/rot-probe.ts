import type { DiskImage, SeededRandom, World } from "@octopii/testing";
import { isWalrusError, openWalrus } from "@octopii/walrus";
import { logDirectory, type SimulatedMember } from "../cluster/simulated-member.js";
import { chainHash } from "../oracles/entry-hash.js";
import { OracleViolation } from "../oracles/violation.js";
import { readerOf, readStoredLog, type StoredLog } from "./stored-logs.js";

/** So many bits are flipped, one at a time. */
const flips = 3;
/** The first of them is within so many bytes of the end of the log, where damage looks most like a torn write. */
const endBytes = 64;

/**
 * Flips bits in the log of a node that is not running any more, one at a time, and reads it: it must say that it is damaged, or hold what it
 * held. RULE 3: corruption is not a torn tail. Half of the time the log was closed properly; otherwise something small was appended since, and
 * the process died, so that all that is flipped was once durable and followed by something durable.
 * @param log - what the log holds.
 */
export async function probeRot(
  world: World,
  member: SimulatedMember,
  log: StoredLog,
  random: SeededRandom,
): Promise<void> {
  const { disk } = member.process;
  const before = disk.durableImage();
  if (random.chance(1, 2)) await appendSomething(world, member);
  const whole = disk.durableImage();
  const places = placesIn(before, whole);
  for (let flip = 0; flip < flips && places.length > 0; flip++) {
    const { path, bytes } =
      flip === 0 ? places.reduce((a, b) => (a.path > b.path ? a : b)) : random.pick(places);
    const offset = bytes - 1 - random.below(flip === 0 ? Math.min(bytes, endBytes) : bytes);
    disk.flipByte(path, offset, 1 << random.below(8));
    const found = await readStoredLog(world, member);
    disk.restore(whole);
    if (found === null) continue;
    const [held, holds] = [outline(log), outline(found)];
    if (held === holds) continue;
    throw new OracleViolation(
      "rot",
      `a bit was flipped at ${offset} of ${path} of ${member.host}, and its log of ${held} holds ${holds}`,
    );
  }
  disk.restore(before);
}

/** The last thing that a node writes is mostly no entry, but its hard state. */
const outline = ({ compactedIndex, lastIndex, hardState, entries }: StoredLog): string =>
  `${compactedIndex + 1} to ${lastIndex} (hash ${entries.reduce((hash, entry) => chainHash(hash, entry), 0)}) with ${JSON.stringify(hardState)}`;

/** Segments, as far as they were there before: what came after may pass for a torn write. */
function placesIn(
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

/** Appends one small record that nobody reads, durably, and dies. */
async function appendSomething(world: World, member: SimulatedMember): Promise<void> {
  const process = readerOf(world, member);
  const fileSystem = process.mount(member.process.disk);
  const { scheduler, random } = process;
  try {
    const walrus = await openWalrus({ directory: logDirectory }, { fileSystem, scheduler, random });
    await walrus.append("probe", new Uint8Array([1]));
  } catch (error) {
    if (!isWalrusError(error)) throw error;
    throw new OracleViolation(
      "stored log",
      `the log of ${member.host} cannot be opened after its close: ${error.message}`,
    );
  } finally {
    process.kill();
  }
}
