// Ports the bulk transfer tests of the Rust Octopii, with the same sizes: chunk_transfer, error,
// large, mixed, parallel, shipping_lane and chaos.
import { createReadStream } from "node:fs";
import { readdir, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { systemScheduler } from "@octopii/system";
import { afterEach, describe, expect, it, vi } from "vitest";
import type { TransferResult } from "../src/index.ts";
import { captureError, content, sha256 } from "./support/harness.ts";
import { type Kind, TransportHarness } from "./support/transport-harness.ts";

const KiB = 1024;
const MiB = 1024 * KiB;

let current: TransportHarness | null = null;
afterEach(async () => {
  await current?.close();
  current = null;
});

async function open(kind: Kind): Promise<TransportHarness> {
  current = await TransportHarness.open(kind);
  return current;
}

/** Receives all offers into memory, and returns the content by name. */
function intoMemory({ receiver }: TransportHarness): Map<string, Uint8Array> {
  const received = new Map<string, Uint8Array>();
  receiver.onOffer = async (offer) => {
    received.set(offer.name, (await offer.toMemory({ maxBytes: 200 * MiB })).data);
  };
  return received;
}

function intoFiles({ receiver, directory }: TransportHarness): void {
  receiver.onOffer = async (offer) => {
    await offer.saveTo(join(directory, offer.name));
  };
}

const randomPool = new Uint8Array(101 * MiB);
const block = content(MiB + 13);
for (let at = 0; at < randomPool.length; at += block.length)
  randomPool.set(block.subarray(0, randomPool.length - at), at);

/** Returns a view of up to 100 MiB of pseudo-random bytes. `seed` must be below 10,000. */
function randomView(length: number, seed: number): Uint8Array {
  return randomPool.subarray(seed * 101, seed * 101 + length);
}

/** Compares the bytes directly, because hashing them is slower than the transfer. */
function expectSame(bytes: Uint8Array | undefined, expected: Uint8Array): void {
  expect(bytes?.length).toBe(expected.length);
  expect(Buffer.compare(bytes ?? new Uint8Array(0), expected)).toBe(0);
}

async function expectFile(path: string, expected: Uint8Array): Promise<void> {
  let at = 0;
  for await (const part of createReadStream(path, { highWaterMark: MiB })) {
    const bytes = part as Uint8Array;
    expectSame(bytes, expected.subarray(at, at + bytes.length));
    at += bytes.length;
  }
  expect(at).toBe(expected.length);
}

const large = randomView(100 * MiB, 1);
const largeDigest = sha256(large);

describe.each(["quic", "tcp"] as const)("over %s", (kind) => {
  it("transfers 100 MiB from file to file", { timeout: 120_000 }, async () => {
    const { directory, ...rest } = await setUp(kind);
    await writeFile(join(directory, "source"), large);
    const result = await rest.lane.sendFile(rest.connection, join(directory, "source"), {
      name: "large",
    });
    expect(result).toMatchObject({ bytes: 100 * MiB, checksum: largeDigest });
    await expectFile(join(directory, "large"), large);
    expect(await readdir(directory)).toEqual(["large", "source"]);
  });

  it("receives buffers of up to 10 MiB and a file into memory", async () => {
    const { lane, connection, current: harness } = await setUp(kind);
    const received = intoMemory(harness);
    const sizes = [10 * MiB, 1, 2, 100, 256, 511, 64 * KiB - 1, 64 * KiB, 64 * KiB + 1];
    for (const [i, size] of sizes.entries())
      await lane.sendBytes(connection, randomView(size, i), { name: `m${size}` });
    for (const [i, size] of sizes.entries())
      expectSame(received.get(`m${size}`), randomView(size, i));
    await writeFile(join(harness.directory, "f"), randomView(MiB, 5));
    await lane.sendFile(connection, join(harness.directory, "f"));
    expectSame(received.get("f"), randomView(MiB, 5));
  });

  it("transfers after each of 10 reconnections", async () => {
    const harness = await open(kind);
    const received = intoMemory(harness);
    const lane = harness.lane();
    for (let i = 0; i < 10; i++) {
      const connection = await harness.dial();
      await lane.sendBytes(connection, randomView(32 * KiB, i), { name: `r${i}` });
      connection.close(0, "next");
      await connection.closed;
      expect(
        await captureError(lane.sendBytes(connection, randomView(1, 1), { name: "late" })),
      ).toMatchObject({
        code: "OCTOPII_LANE_INTERRUPTED",
      });
    }
    expect(received.size).toBe(10);
  });

  it("publishes nothing after a dropped connection, and recovers", async () => {
    const harness = await open(kind);
    intoFiles(harness);
    const lane = harness.lane();
    // Larger than all windows and buffers, so the transfer is incomplete at its first progress
    // event.
    const bytes = randomView(3 * MiB, 3);
    let results = 0;
    // Drop the connection during every third transfer.
    for (let i = 0; i < 6; i++) {
      const connection = await harness.dial();
      const onProgress = (): void => {
        if (i % 3 === 1) harness.accepted.at(-1)?.close(7, "dropped");
      };
      const error = await captureError(
        lane.sendBytes(connection, bytes, { name: `d${i}`, onProgress }),
      );
      if (error === null) results += 1;
      else
        expect(error).toMatchObject({
          code: "OCTOPII_LANE_INTERRUPTED",
          details: { name: `d${i}` },
        });
      connection.close(0, "next");
    }
    expect(results).toBe(4);
    while (harness.receiver.stats().receiving > 0)
      await new Promise((resolve) => setTimeout(resolve, 10));
    await harness.receiver.cleanUp(harness.directory);
    expect(await readdir(harness.directory)).toEqual(["d0", "d2", "d3", "d5"]);
  });

  it("handles an unreachable peer, a missing file and an empty file", async () => {
    const { lane, connection, directory, current: harness } = await setUp(kind);
    const transport = await harness.transport();
    const dial = captureError(transport.connect("127.0.0.1:1", { timeoutMs: 2_000 }));
    // Timers fire in order even on a busy machine. This one precedes the default timeout of 5 s.
    const onLate = vi.fn();
    const timer = systemScheduler.setTimer(4_000, onLate);
    expect(await dial).not.toBeNull();
    timer.cancel();
    expect(onLate).not.toHaveBeenCalled();
    expect(await captureError(lane.sendFile(connection, join(directory, "none")))).toMatchObject({
      code: "OCTOPII_LANE_SOURCE_FAILED",
    });
    await writeFile(join(directory, "empty"), "");
    await lane.sendFile(connection, join(directory, "empty"), { name: "empty too" });
    expect((await stat(join(directory, "empty too"))).size).toBe(0);
  });

  it("receives ten concurrent files from each of five peers", async () => {
    const harness = await open(kind);
    intoFiles(harness);
    const results: Promise<TransferResult>[] = [];
    for (let peer = 0; peer < 5; peer++) {
      const [connection, lane] = [await harness.dial(), harness.lane()];
      for (let i = 0; i < 10; i++)
        results.push(
          lane.sendBytes(connection, randomView(32 * KiB, peer * 10 + i), { name: `${peer}-${i}` }),
        );
    }
    const names = (await Promise.all(results)).map(({ name }) => name);
    expect(new Set(names).size).toBe(50);
    for (let peer = 0; peer < 5; peer++) {
      for (let i = 0; i < 10; i++) {
        expectSame(
          await readFile(join(harness.directory, `${peer}-${i}`)),
          randomView(32 * KiB, peer * 10 + i),
        );
      }
    }
  });
});

async function setUp(kind: Kind) {
  const harness = await open(kind);
  intoFiles(harness);
  return {
    current: harness,
    directory: harness.directory,
    lane: harness.lane(),
    connection: await harness.dial(),
  };
}

describe("over the in-memory transport", () => {
  const cases: readonly (readonly [string, readonly number[], number])[] = [
    ["50 MiB", [50 * MiB], 1],
    ["5 × 10 MiB concurrently", Array.from({ length: 5 }, () => 10 * MiB), 5],
    ["28 MiB in mixed sizes", [1 * MiB, 10 * MiB, 512 * KiB, 16 * MiB, 64 * KiB, 448 * KiB], 2],
    ["1 KiB to 10 MiB sequentially", [1 * KiB, 10 * KiB, 100 * KiB, 1 * MiB, 10 * MiB], 1],
    ["100 × 64 KiB concurrently", Array.from({ length: 100 }, () => 64 * KiB), 100],
    ["10 × 5 MiB concurrently", Array.from({ length: 10 }, () => 5 * MiB), 10],
    ["20 × 2 MiB concurrently", Array.from({ length: 20 }, () => 2 * MiB), 20],
  ];

  it.each(cases)("transfers %s", async (_what, sizes, concurrency) => {
    const harness = await open("memory");
    const received = intoMemory(harness);
    const [connection, lane] = [await harness.dial(), harness.lane()];
    const left = sizes.map((size, at) => ({ name: `n${at}`, bytes: randomView(size, at + 1) }));
    const originals = [...left];
    const send = async (): Promise<void> => {
      for (let next = left.shift(); next !== undefined; next = left.shift())
        await lane.sendBytes(connection, next.bytes, { name: next.name });
    };
    await Promise.all(Array.from({ length: concurrency }, send));
    expect(received.size).toBe(sizes.length);
    for (const { name, bytes } of originals) expectSame(received.get(name), bytes);
    expect(lane.stats()).toMatchObject({
      sending: 0,
      waiting: 0,
      sent: sizes.length,
      sendFailures: 0,
    });
  });

  it("transfers three bursts of 5 × 3 MiB", async () => {
    const harness = await open("memory");
    const received = intoMemory(harness);
    const [connection, lane] = [await harness.dial(), harness.lane()];
    for (let burst = 0; burst < 3; burst++) {
      const names = Array.from({ length: 5 }, (_, i) => `${burst}-${i}`);
      await Promise.all(
        names.map((name, i) =>
          lane.sendBytes(connection, randomView(3 * MiB, burst * 5 + i), { name }),
        ),
      );
      for (const [i, name] of names.entries())
        expectSame(received.get(name), randomView(3 * MiB, burst * 5 + i));
    }
  });

  it("transfers in both directions at once on one connection", async () => {
    const harness = await open("memory");
    const received = intoMemory(harness);
    const [connection, lane] = [await harness.dial(), harness.lane()];
    const back: Uint8Array[] = [];
    lane.onOffer = async (offer) => {
      back.push((await offer.toMemory()).data);
    };
    lane.serve(connection);
    // After one transfer, the listener has certainly accepted the connection.
    await lane.sendBytes(connection, randomView(1, 1), { name: "first" });
    const [server] = harness.accepted;
    if (server === undefined) throw new Error("Nothing was accepted.");
    await Promise.all([
      lane.sendBytes(connection, randomView(3 * MiB, 1), { name: "there" }),
      harness.receiver.sendBytes(server, randomView(4 * MiB, 2), { name: "back" }),
    ]);
    expectSame(received.get("there"), randomView(3 * MiB, 1));
    expect(back).toHaveLength(1);
    expectSame(back[0], randomView(4 * MiB, 2));
  });
});
