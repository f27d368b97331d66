import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { isWellFormed } from "../../src/core/well-formed.ts";
import { decodeMessages, encodeMessages, type Message } from "../../src/index.ts";
import { effort } from "../property/explore.ts";
import { SeededRandom } from "../property/seeded-random.ts";
import { join, message } from "../wire/generators.ts";

const frames = effort > 1 ? 2_000_000 : 150_000;

/** Generates valid frames with all message types. */
async function goodFrames(): Promise<Uint8Array[]> {
  const batches = await fc.sample(fc.array(message, { minLength: 1, maxLength: 5 }), {
    seed: 11,
    numRuns: 300,
  });
  return batches.map((batch) => join(encodeMessages(batch)));
}

/**
 * Corrupts a frame: flips bits, overwrites or inserts bytes, truncates it or splices in `other`.
 */
function corrupt(random: SeededRandom, frame: Uint8Array, other: Uint8Array): Uint8Array {
  let corrupted: Uint8Array = frame.slice();
  for (let again = 1 + random.below(3); again > 0; again--) {
    const at = random.below(corrupted.length);
    switch (random.below(6)) {
      case 0:
        corrupted[at] = (corrupted[at] ?? 0) ^ (1 << random.below(8));
        break;
      case 1:
        corrupted[at] = random.pick([0, 1, 0x7f, 0x80, 0xff]);
        break;
      case 2:
        corrupted.fill(random.pick([0, 0xff]), at, at + random.pick([4, 8]));
        break;
      case 3:
        corrupted = corrupted.slice(0, Math.max(1, at));
        break;
      case 4:
        corrupted = join([
          corrupted.subarray(0, at),
          random.bytes(random.below(9)),
          corrupted.subarray(at),
        ]);
        break;
      default:
        corrupted = join([corrupted.subarray(0, at), other.subarray(random.below(other.length))]);
    }
    if (corrupted.length === 0) return new Uint8Array(1);
  }
  return corrupted;
}

const sumDataBytes = (decoded: readonly Message[]): number =>
  decoded.reduce((sum, one) => {
    if (one.type === "AppendEntries")
      return sum + one.entries.reduce((bytes, entry) => bytes + entry.data.length, 0);
    return sum;
  }, 0);

describe("corrupted frames", () => {
  it("decodes to an error message or to the messages that it encodes, and never throws", {
    timeout: 300_000,
  }, async () => {
    const random = new SeededRandom(5);
    const good = await goodFrames();
    let rejected = 0;
    for (let made = 0; made < frames; made++) {
      const frame = corrupt(random, random.pick(good), random.pick(good));
      const decoded = decodeMessages(frame);
      if (typeof decoded === "string") {
        rejected++;
        if (!/\.$/.test(decoded))
          expect.fail(`error message does not end with a period: ${decoded}`);
        continue;
      }
      // The core checks the values of each message, which must not throw either.
      for (const one of decoded) isWellFormed(one);
      // Each message has exactly one encoding, so an accepted frame must re-encode to the same
      // bytes.
      const again = join(encodeMessages(decoded));
      if (sumDataBytes(decoded) > frame.length || Buffer.compare(again, frame) !== 0) {
        expect.fail(`invalid frame ${made} was accepted: ${Buffer.from(frame).toString("hex")}`);
      }
    }
    expect(rejected).toBeGreaterThan(frames / 3);
    expect(rejected).toBeLessThan(frames);
  });
});
