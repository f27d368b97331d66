import type { File, FileSystem } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { createShippingLane, type TransferProgress } from "../src/index.ts";
import {
  captureError,
  content,
  fingerprint,
  LaneHarness,
  Pair,
  sha256,
} from "./support/harness.ts";

describe("a transfer", () => {
  it("copies a file and reports the same result on both sides", async () => {
    const harness = await LaneHarness.open();
    const bytes = content(1_000_000);
    await harness.put("/out/data.bin", bytes);
    let received: unknown = null;
    harness.receiver.onOffer = async (offer) => {
      expect(offer).toMatchObject({
        name: "data.bin",
        size: 1_000_000,
        metadata: { kind: "test" },
        peer: { name: "a" },
      });
      received = await offer.saveTo(`/in/${offer.name}`);
    };
    const connection = await harness.connect();
    const sent = await harness.wait(
      harness.sender.sendFile(connection, "/out/data.bin", { metadata: { kind: "test" } }),
    );
    expect(sent).toMatchObject({
      name: "data.bin",
      bytes: 1_000_000,
      checksum: sha256(bytes),
      peer: { name: "b" },
    });
    expect(received).toMatchObject({
      id: sent.id,
      bytes: 1_000_000,
      checksum: sha256(bytes),
      peer: { name: "a" },
      path: "/in/data.bin",
    });
    expect(sent.durationMs).toBeGreaterThan(0);
    expect(fingerprint(harness.cached("/in/data.bin"))).toBe(fingerprint(bytes));
    // The file is durable by the time the send resolves.
    expect(fingerprint(harness.disk.readDurable("/in/data.bin"))).toBe(fingerprint(bytes));
    expect(await harness.names()).toEqual(["data.bin"]);
    expect(harness.warnings).toEqual([]);
  });

  it("never delivers what the sender writes to its buffer after an abort", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    const bytes = new Uint8Array(3_000_000).fill(1);
    const controller = new AbortController();
    const chunks: Uint8Array[] = [];
    const received = new Promise((resolve) => {
      harness.receiver.onOffer = async (offer) => {
        const piped = offer.pipeTo(async (source) => {
          for await (const chunk of source) {
            chunks.push(chunk);
            controller.abort();
          }
        });
        resolve(await captureError(piped));
      };
    });
    const options = { name: "m", signal: controller.signal };
    await harness.wait(
      harness.sender.sendBytes(connection, bytes, options).catch(() => bytes.fill(2)),
    );
    expect(await harness.wait(received)).toMatchObject({ outcome: "failed" });
    expect(Buffer.concat(chunks).includes(2)).toBe(false);
  });

  it("copies memory to memory, memory to a file and a file to memory", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    const bytes = content(300_001);
    const data: Uint8Array[] = [];
    harness.receiver.onOffer = async (offer) => {
      data.push((await offer.toMemory()).data);
    };
    await harness.wait(harness.sender.sendBytes(connection, bytes, { name: "m" }));
    await harness.put("/out/f", bytes);
    await harness.wait(harness.sender.sendFile(connection, "/out/f"));
    expect(data.map(fingerprint)).toEqual([fingerprint(bytes), fingerprint(bytes)]);
    harness.receiver.onOffer = async (offer) => {
      await offer.saveTo("/in/elsewhere");
    };
    await harness.wait(harness.sender.sendBytes(connection, bytes, { name: "m" }));
    expect(fingerprint(harness.cached("/in/elsewhere"))).toBe(fingerprint(bytes));
  });

  it.each([0, 1, 2, 3, 255, 256, 511, 512, 65_535, 65_536, 65_537, 262_143, 262_144, 262_145])(
    "transfers %i bytes",
    async (size) => {
      const pair = await Pair.open();
      const bytes = content(size, size + 1);
      let data: Uint8Array | null = null;
      pair.receiver.onOffer = async (offer) => {
        data = (await offer.toMemory()).data;
      };
      const connection = await pair.connect();
      const result = await pair.settle(pair.sender.sendBytes(connection, bytes, { name: "edge" }));
      expect(result).toMatchObject({ bytes: size, checksum: sha256(bytes) });
      expect(fingerprint(data)).toBe(fingerprint(bytes));
    },
  );

  it("creates an empty file for empty content", async () => {
    const harness = await LaneHarness.open();
    await harness.put("/out/empty", new Uint8Array(0));
    const connection = await harness.connect();
    const progress: TransferProgress[] = [];
    await harness.wait(
      harness.sender.sendFile(connection, "/out/empty", {
        onProgress: (one) => progress.push(one),
      }),
    );
    expect(harness.disk.readDurable("/in/empty")).toEqual(new Uint8Array(0));
    expect(progress).toEqual([{ transferredBytes: 0, totalBytes: 0 }]);
  });

  it("reports progress on both sides and survives a throwing callback", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes: 10_000 });
    const onReceiver: number[] = [];
    const onSender: number[] = [];
    harness.receiver.onOffer = async (offer) => {
      const onProgress = ({ transferredBytes }: TransferProgress): void => {
        onReceiver.push(transferredBytes);
        throw new Error("callback failed");
      };
      await offer.saveTo("/in/x", { onProgress });
    };
    const connection = await harness.connect();
    const onProgress = ({ transferredBytes }: TransferProgress): number =>
      onSender.push(transferredBytes);
    await harness.wait(
      harness.sender.sendBytes(connection, content(45_000), { name: "x", onProgress }),
    );
    expect(onReceiver).toEqual([10_000, 20_000, 30_000, 40_000, 45_000]);
    expect(onSender.at(-1)).toBe(45_000);
    expect(onSender.every((bytes, at) => at === 0 || bytes > (onSender[at - 1] as number))).toBe(
      true,
    );
    expect(harness.warnings).toEqual(Array.from({ length: 5 }, () => "Progress callback failed"));
  });

  it("logs the rejection of an async progress callback", async () => {
    const harness = await LaneHarness.open();
    const options = { name: "x", onProgress: () => Promise.reject(new Error("callback failed")) };
    await harness.wait(harness.sender.sendBytes(await harness.connect(), content(10), options));
    expect(harness.warnings).toEqual(["Progress callback failed"]);
  });

  it("rejects a source of unknown size, such as a file in /proc", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    const stat = async () => ({ isFile: true, size: 0, version: "1" });
    const file = { stat, read: async () => 1, close: async () => undefined } as unknown as File;
    const fileSystem = { stat, open: async () => file } as unknown as FileSystem;
    const { clock, scheduler, random } = harness.a;
    const lane = createShippingLane({ clock, scheduler, random, fileSystem });
    expect(await captureError(harness.wait(lane.sendFile(connection, "/proc/stat")))).toMatchObject(
      {
        code: "OCTOPII_LANE_SOURCE_FAILED",
        message: expect.stringContaining("Copy it to a regular file"),
      },
    );
    expect(await harness.names()).toEqual([]);
  });

  it("fails if the source file is missing or unreadable", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    expect(
      await captureError(harness.wait(harness.sender.sendFile(connection, "/out/none"))),
    ).toMatchObject({
      code: "OCTOPII_LANE_SOURCE_FAILED",
      outcome: "failed",
    });
    await harness.put("/out/bad", content(1_000_000));
    harness.a.disk.failNext("read", { code: "EIO", skip: 2 });
    expect(
      await captureError(harness.wait(harness.sender.sendFile(connection, "/out/bad"))),
    ).toMatchObject({
      code: "OCTOPII_LANE_SOURCE_FAILED",
      details: { name: "bad", peer: "b" },
    });
    await harness.world.runFor(1_000);
    expect(await harness.names()).toEqual([]);
    expect(harness.receiver.stats().receiving).toBe(0);
    expect(harness.warnings).toContain("Offer handler failed");
  });
});

describe("a source file that changes size", () => {
  it.each([
    ["grows", 4_000_000],
    ["shrinks", 100_000],
    ["is truncated to zero", 0],
  ])("publishes nothing if the file %s", async (_what, size) => {
    const harness = await LaneHarness.open(1, { chunkBytes: 50_000 });
    await harness.put("/out/log", content(3_000_000));
    const connection = await harness.connect();
    let changed: Promise<void> | null = null;
    const writer = await harness.wait(harness.a.fileSystem.open("/out/log", { mode: "readWrite" }));
    const onProgress = (): void => {
      changed ??= writer.truncate(size);
    };
    const error = await captureError(
      harness.wait(harness.sender.sendFile(connection, "/out/log", { onProgress })),
    );
    expect(changed).not.toBeNull();
    expect(error).toMatchObject({ code: "OCTOPII_LANE_SOURCE_CHANGED", outcome: "failed" });
    await harness.world.runFor(1_000);
    expect(await harness.names()).toEqual([]);
  });

  it("reports SOURCE_CHANGED to the receiver", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes: 50_000 });
    await harness.put("/out/log", content(3_000_000));
    let received: unknown = null;
    harness.receiver.onOffer = async (offer) => {
      received = await captureError(offer.saveTo("/in/log"));
    };
    const writer = await harness.wait(harness.a.fileSystem.open("/out/log", { mode: "readWrite" }));
    const onProgress = (): void => void writer.truncate(400_000);
    await captureError(
      harness.wait(harness.sender.sendFile(await harness.connect(), "/out/log", { onProgress })),
    );
    await harness.world.runFor(1_000);
    expect(received).toMatchObject({
      code: "OCTOPII_LANE_SOURCE_CHANGED",
      message: expect.stringContaining("its file changed"),
    });
  });
});
