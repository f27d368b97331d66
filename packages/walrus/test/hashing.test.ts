import * as fc from "fast-check";
import { beforeAll, expect, test } from "vitest";
import { FrameKind, RecordType, recordHeaderBytes } from "../src/format/format.ts";
import { Hasher, hasherBytes, openHasher, scratchBytes } from "../src/format/hasher.ts";
import { RecordHasher } from "../src/format/record-hasher.ts";
import { openFallback, openXxhash, type Xxhash } from "../src/io/xxhash.ts";
import { FrameBuilder } from "../src/write/frame-builder.ts";
import { checksummedRecord } from "./support/checksummed-record.ts";

const checksumSeed = 0x1234_5678_9abc_def0n;
let hasher: Hasher;
let publicHasher: Hasher;

beforeAll(async () => {
  hasher = await openHasher();
  publicHasher = new Hasher(await openFallback(hasherBytes));
});

function pattern(length: number, salt: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at++) bytes[at] = at * 31 + (at >>> 8) * salt + salt;
  return bytes;
}

test("computes the same hashes with raw WebAssembly and the fallback, also interleaved", async () => {
  const both: readonly Xxhash[] = [await openXxhash(hasherBytes), await openFallback(hasherBytes)];
  const hashes = both.map((xxhash) => {
    const bytes = pattern(5000, 3);
    xxhash.memory.set(bytes, 128);
    const found: bigint[] = [];
    for (const length of [0, 1, 7, 31, 32, 33, 256, 4999])
      found.push(BigInt.asUintN(64, xxhash.hash(128, length, checksumSeed)));
    const first = xxhash.start(checksumSeed);
    const second = xxhash.start(7n);
    first.update(128, 100);
    second.update(128, 33);
    first.update(228, 4772);
    second.update(161, 4839);
    found.push(BigInt.asUintN(64, first.digest()), BigInt.asUintN(64, second.digest()));
    found.push(
      BigInt.asUintN(64, xxhash.hash(128, 4872, checksumSeed)),
      BigInt.asUintN(64, xxhash.hash(128, 4872, 7n)),
    );
    return found;
  });
  expect(hashes[1]).toEqual(hashes[0]);
  const [first, second, firstWhole, secondWhole] = hashes[0]?.slice(-4) ?? [];
  expect([first, second]).toEqual([firstWhole, secondWhole]);
});

test("verifies consecutive records at any alignment, and leaves them unchanged", () => {
  const lengths = [
    0,
    1,
    300,
    scratchBytes - 24,
    5,
    60_000,
    scratchBytes,
    60_000,
    9,
    200_000,
    100_000,
    2,
  ];
  for (const hashing of [hasher, publicHasher]) {
    const records = lengths.map((length, number) =>
      checksummedRecord(number + 1, pattern(length, number), checksumSeed, hasher),
    );
    const bytes = Buffer.concat(records.map(({ whole }) => whole));
    const before = Buffer.from(bytes);
    const other = new RecordHasher(hashing, checksumSeed).begin(bytes, bytes.length);
    const checked = new RecordHasher(hashing, checksumSeed).begin(bytes, bytes.length);
    let at = 0;
    for (const [number, { whole, position }] of records.entries()) {
      const end = at + whole.length;
      expect(checked.verify(at, end, position), `record ${number}`).toBe(true);
      expect(checked.verify(at, end, position + 1)).toBe(false);
      // Another hasher's use of the scratch buffer must invalidate ours.
      if (number % 2 === 0)
        expect(other.verify(0, records[0]?.whole.length ?? 0, records[0]?.position ?? 0)).toBe(
          true,
        );
      for (const place of [at, at + 9, at + 16, at + 23, end - 1]) {
        bytes[place] = (bytes[place] ?? 0) ^ 0x10;
        expect(
          checked.begin(bytes, bytes.length).verify(at, end, position),
          `record ${number}, byte ${place - at}`,
        ).toBe(false);
        bytes[place] = (bytes[place] ?? 0) ^ 0x10;
      }
      expect(checked.begin(bytes, bytes.length).verify(at, end, position)).toBe(true);
      at = end;
    }
    expect(bytes.equals(before)).toBe(true);
  }
});

const payloads = fc.array(
  fc.oneof(
    fc.nat(400),
    fc.constantFrom(0, 65_536, scratchBytes - recordHeaderBytes, scratchBytes + 500),
  ),
  {
    maxLength: 12,
  },
);

test("builds the same frame whether or not checksums were computed ahead", async () => {
  await fc.assert(
    fc.property(
      payloads,
      fc.array(fc.constantFrom(0, 64, 4096), { maxLength: 12 }),
      (lengths, ahead) => {
        const place = { seed: checksumSeed, position: 4096, previous: 5n, durable: 64 };
        const plain = new FrameBuilder();
        const eager = new FrameBuilder();
        // Twice, because builders are reused.
        for (let round = 0; round < 2; round++) {
          for (const [number, length] of lengths.entries()) {
            for (const builder of [plain, eager])
              builder.add(RecordType.append, 1, number + 1, pattern(length, number + round));
            const position = ahead[number] ?? 0;
            if (position > 0) eager.hashAhead(checksumSeed, position, hasher);
          }
          for (const builder of [plain, eager]) builder.addTopic(2, "b", 1, 1);
          const [due, found] = [plain, eager].map((builder) => {
            const { buffers, checksum, byteLength } = builder.finish(
              FrameKind.commit,
              place,
              hasher,
            );
            const { count, offsets, lengths: written, declarations } = builder.records;
            const bytes = hasher.hash(Buffer.concat(buffers), 0n);
            return {
              bytes,
              checksum,
              byteLength,
              count,
              offsets: [...offsets.slice(0, count)],
              written: [...written.slice(0, count)],
              declarations: [...declarations],
            };
          });
          expect(found).toEqual(due);
          plain.clear();
          eager.clear();
        }
      },
    ),
    { numRuns: 40 },
  );
});
