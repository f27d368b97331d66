import type { PowerLossOptions } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import type { LaneError, OfferHandler } from "../src/index.ts";
import {
  captureError,
  content,
  fingerprint,
  LaneHarness,
  partialName,
  tampered,
} from "./support/harness.ts";

const chunkBytes = 10_000;
const bytes = content(45_000);

describe("corruption in transit", () => {
  // The 12 writes are the offer, the header and data of five chunks, and the end frame.
  it.each(Array.from({ length: 12 }, (_, piece) => [piece]))(
    "never publishes wrong content after a bit flip in write %i",
    async (piece) => {
      for (const place of [0, 4, 5, 9, 14, 0.5, 0.99]) {
        const harness = await LaneHarness.open(piece, { chunkBytes, noProgressTimeoutMs: 2_000 });
        await harness.put("/out/x", bytes);
        let published = 0;
        harness.receiver.onOffer = async (offer) => {
          await offer.saveTo("/in/x");
          published += 1;
        };
        const connection = tampered(await harness.connect(), (data, index) => {
          if (index !== piece) return data;
          const changed = data.slice();
          const at =
            place < 1 && place > 0
              ? Math.floor(place * data.length)
              : Math.min(place, data.length - 1);
          changed[at] = (changed[at] ?? 0) ^ 0x10;
          return changed;
        });
        const error = await captureError(
          harness.wait(harness.sender.sendFile(connection, "/out/x")),
        );
        await harness.world.runFor(5_000);
        const label = `piece ${piece}, place ${place}`;
        if (error === null) {
          // The offer has no checksum, so its name, ID and metadata may change. The content may
          // not.
          expect([label, piece, fingerprint(harness.cached("/in/x"))]).toEqual([
            label,
            0,
            fingerprint(bytes),
          ]);
        } else {
          expect([label, (error as LaneError).outcome, published]).toEqual([
            label,
            piece === 11 ? expect.anything() : "failed",
            0,
          ]);
          expect([label, await harness.names()]).toEqual([label, []]);
        }
        expect([label, harness.receiver.stats().receiving]).toEqual([label, 0]);
      }
    },
  );

  it("reports CORRUPT for bad data, a bad CRC, a forged CRC and a bad digest", async () => {
    const { crc32 } = await import("node:zlib");
    const codes: unknown[] = [];
    for (const how of ["data", "crc", "both", "digest"]) {
      const harness = await LaneHarness.open(how, { chunkBytes });
      let head: Uint8Array | null = null;
      const connection = tampered(await harness.connect(), (data, index) => {
        const changed = data.slice();
        if (how === "data" && index === 4) changed[100] = (changed[100] ?? 0) ^ 1;
        if (how === "crc" && index === 3) changed[15] = (changed[15] ?? 0) ^ 1;
        if (how === "digest" && index === 11) changed[20] = (changed[20] ?? 0) ^ 1;
        if (how === "both" && index === 3) {
          // Forge the CRC to match the corrupted data in the next write.
          const later = bytes.slice(chunkBytes, 2 * chunkBytes);
          later[100] = (later[100] ?? 0) ^ 1;
          new DataView(changed.buffer).setUint32(
            14,
            crc32(later, crc32(changed.subarray(4, 14))),
            true,
          );
          head = changed;
        }
        if (how === "both" && index === 4) changed[100] = (changed[100] ?? 0) ^ 1;
        return changed;
      });
      let received: unknown = null;
      harness.receiver.onOffer = async (offer) => {
        received = await captureError(offer.saveTo("/in/x"));
      };
      const error = await captureError(
        harness.wait(harness.sender.sendBytes(connection, bytes, { name: "x" })),
      );
      await harness.world.runFor(1_000);
      expect(how === "both").toBe(head !== null);
      codes.push([how, (error as LaneError).code, (received as LaneError).code]);
      expect(await harness.names()).toEqual([]);
    }
    const corrupt = "OCTOPII_LANE_CORRUPT";
    expect(codes).toEqual(["data", "crc", "both", "digest"].map((how) => [how, corrupt, corrupt]));
  });
});

describe("an interrupted stream", () => {
  it("publishes nothing and fails on both sides wherever it is cut", async () => {
    for (let cut = 0; cut <= 12; cut++) {
      for (const within of [false, true]) {
        const harness = await LaneHarness.open(cut, { chunkBytes });
        let received: unknown = null;
        harness.receiver.onOffer = async (offer) => {
          received = await captureError(offer.saveTo("/in/x"));
        };
        const connection = await harness.connect();
        let wrote = 0;
        const lose = (data: Uint8Array, index: number): Uint8Array => {
          wrote = index;
          if (index < cut) return data;
          if (index === cut)
            harness.world.process("a").scheduler.nextTurn(() => connection.close(1, "cut"));
          return index === cut && within ? data.slice(0, data.length >> 1) : new Uint8Array(0);
        };
        const cutting = tampered(connection, lose, () => wrote >= cut);
        const error = await captureError(
          harness.wait(harness.sender.sendBytes(cutting, bytes, { name: "x" })),
        );
        await harness.world.runFor(1_000);
        const label = `cut ${cut}, within ${within}`;
        // A transfer has writes 0 to 11, and is published only if none of them is lost.
        const isWhole = cut === 12;
        if (isWhole)
          expect([
            label,
            error,
            await harness.names(),
            fingerprint(harness.cached("/in/x")),
          ]).toEqual([label, null, ["x"], fingerprint(bytes)]);
        else {
          // After the last write, the sender cannot know how much arrived.
          const outcome = wrote >= 11 ? "unknown" : "failed";
          const code = "OCTOPII_LANE_INTERRUPTED";
          expect([label, error]).toEqual([label, expect.objectContaining({ code, outcome })]);
          if (received !== null)
            expect([label, received]).toEqual([
              label,
              expect.objectContaining({ code, outcome: "failed" }),
            ]);
          expect([label, received === null]).toEqual([label, cut === 0]);
        }
        expect([label, await harness.published()]).toEqual([label, isWhole ? ["x"] : []]);
        expect([label, harness.sender.stats().sending, harness.receiver.stats().receiving]).toEqual(
          [label, 0, 0],
        );
      }
    }
  });

  it("fails the sender if the stream is reset during any response", async () => {
    for (let cut = 0; cut <= 6; cut++) {
      const harness = await LaneHarness.open(cut, { chunkBytes, noProgressTimeoutMs: 1_000 });
      harness.responseTamper = (data, index, stream) => {
        if (index !== cut) return data;
        harness.world.process("b").scheduler.nextTurn(() => stream.reset(77));
        return data.slice(0, 2);
      };
      const error = await captureError(
        harness.wait(harness.sender.sendBytes(await harness.connect(), bytes, { name: "x" })),
      );
      await harness.world.runFor(5_000);
      expect([cut, error]).toEqual([cut, expect.objectContaining({ name: "LaneError" })]);
      const names = await harness.published();
      if (names.length > 0)
        expect([cut, names, fingerprint(harness.cached("/in/x"))]).toEqual([
          cut,
          ["x"],
          fingerprint(bytes),
        ]);
      expect([cut, harness.receiver.stats().receiving]).toEqual([cut, 0]);
    }
  });
});

describe("disk errors on the receiver", () => {
  const operations = [
    ["open", "ENOSPC", "/in"],
    ["write", "ENOSPC", "/in"],
    ["write", "EIO", "/in"],
    ["sync", "EIO", "/in"],
    ["rename", "EIO", "/in"],
    ["close", "EIO", "/in"],
    ["stat", "EIO", "/in"],
    ["setAttributes", "EIO", "/in"],
  ] as const;

  it.each(operations)(
    "fails both sides and leaves no file if %s fails with %s",
    async (operation, code, path) => {
      for (const skip of operation === "write" ? [0, 1, 4] : [0]) {
        const harness = await LaneHarness.open(1, { chunkBytes });
        harness.disk.failNext(operation, { code, path, skip });
        let received: unknown = null;
        harness.receiver.onOffer = async (offer) => {
          received = await captureError(offer.saveTo("/in/x"));
        };
        const connection = await harness.connect();
        const error = await captureError(
          harness.wait(harness.sender.sendBytes(connection, bytes, { name: "x" })),
        );
        const expected = { code: "OCTOPII_LANE_STORAGE_FAILED", outcome: "failed" };
        expect([skip, error]).toEqual([skip, expect.objectContaining(expected)]);
        // The sender sees the error code but not the path.
        expect((error as LaneError).message).toContain(code);
        expect((error as LaneError).message).not.toContain("/in");
        await harness.world.runFor(1_000);
        expect(received).toMatchObject({ ...expected, cause: { code } });
        expect(await harness.names()).toEqual([]);
        // The next transfer succeeds.
        harness.receiver.onOffer = async (offer) => {
          await offer.saveTo("/in/x");
        };
        await harness.wait(harness.sender.sendBytes(connection, bytes, { name: "x" }));
        expect(fingerprint(harness.disk.readDurable("/in/x"))).toBe(fingerprint(bytes));
      }
    },
  );

  it("reports an unknown outcome if the directory fsync fails", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes });
    harness.disk.failNext("syncDirectory", { code: "EIO", path: "/in" });
    const error = await captureError(
      harness.wait(harness.sender.sendBytes(await harness.connect(), bytes, { name: "x" })),
    );
    expect(error).toMatchObject({ code: "OCTOPII_LANE_STORAGE_FAILED", outcome: "unknown" });
    expect(await harness.names()).toEqual([]);
  });

  it("never reports success for a rename lost to another transfer's failed fsync", async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const harness = await LaneHarness.open(seed, { chunkBytes });
      harness.disk.configure({ syncLatency: { minMs: 0, meanMs: 20 } });
      harness.disk.failNext("syncDirectory", { code: "EIO", path: "/in", skip: 1 });
      const connection = await harness.connect();
      const send = async (name: string): Promise<void> => {
        const error = await captureError(
          harness.sender.sendBytes(connection, content(10), { name }),
        );
        if (error === null)
          expect(fingerprint(harness.disk.readDurable(`/in/${name}`))).toBe(
            fingerprint(content(10)),
          );
        else
          expect(error).toMatchObject({ code: "OCTOPII_LANE_STORAGE_FAILED", outcome: "unknown" });
      };
      await harness.wait(Promise.all(["a", "b", "c", "d"].map(send)));
      await harness.wait(harness.sender.sendBytes(connection, bytes, { name: "later" }));
    }
  });

  it("removes a partial file on the next attempt if removal failed", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes });
    const connection = await harness.connect();
    harness.disk.failNext("write", { code: "EIO", path: "/in", skip: 2 });
    harness.disk.failNext("remove", { code: "EIO", path: "/in" });
    await captureError(harness.wait(harness.sender.sendBytes(connection, bytes, { name: "x" })));
    await harness.world.runFor(1_000);
    expect(await harness.names()).toEqual([expect.stringMatching(partialName)]);
    await harness.wait(harness.sender.sendBytes(connection, bytes, { name: "x" }));
    expect(await harness.names()).toEqual(["x"]);
  });

  it("frees the space of a transfer that fills the disk", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes });
    harness.disk.configure({ capacityBytes: 30_000 });
    const connection = await harness.connect();
    const error = await captureError(
      harness.wait(harness.sender.sendBytes(connection, bytes, { name: "x" })),
    );
    expect(error).toMatchObject({
      code: "OCTOPII_LANE_STORAGE_FAILED",
      message: expect.stringContaining("ENOSPC"),
    });
    await harness.world.runFor(1_000);
    expect(await harness.names()).toEqual([]);
    await harness.wait(
      harness.sender.sendBytes(connection, bytes.subarray(0, 25_000), { name: "y" }),
    );
    expect(fingerprint(harness.cached("/in/y"))).toBe(fingerprint(bytes.subarray(0, 25_000)));
  });
});

describe("receiver crashes", () => {
  const losses: readonly (PowerLossOptions | null)[] = [
    null,
    { unsynced: "lose" },
    { unsynced: "prefix" },
    { unsynced: "subset" },
  ];
  const old = content(7_000, 9);
  const replacing: OfferHandler = async (offer) => {
    await offer.saveTo("/in/x", { replace: true });
  };

  it.each(losses.map((loss) => [JSON.stringify(loss), loss] as const))(
    "leaves the complete old or new file after a crash at any point (%s)",
    async (_name, loss) => {
      for (let events = 0, isFinished = false; !isFinished; events += 3) {
        const harness = await LaneHarness.open(events + 1, {
          chunkBytes,
          noProgressTimeoutMs: 5_000,
        });
        harness.receiver.onOffer = replacing;
        const connection = await harness.connect();
        await harness.wait(harness.sender.sendBytes(connection, old, { name: "x" }));
        const start = harness.world.events;
        let isSent = false;
        const sending = harness.sender.sendBytes(connection, bytes, { name: "x" });
        const sent = sending.then(
          () => {
            isSent = true;
          },
          () => undefined,
        );
        await harness.world.runUntil(() => isSent || harness.world.events - start >= events);
        isFinished = isSent;
        await harness.restart(loss);
        const label = `${JSON.stringify(loss)}, event ${events}`;
        const found = fingerprint(harness.cached("/in/x"));
        expect([
          label,
          isSent ? [fingerprint(bytes)] : [fingerprint(old), fingerprint(bytes)],
        ]).toEqual([label, expect.arrayContaining([found])]);
        // The send settles either way, and the next attempt removes the partial file.
        await harness.wait(sent);
        const again = await harness.connect();
        harness.receiver.onOffer = replacing;
        await harness.wait(harness.sender.sendBytes(again, bytes, { name: "x" }));
        expect([
          label,
          await harness.names(),
          fingerprint(harness.disk.readDurable("/in/x")),
        ]).toEqual([label, ["x"], fingerprint(bytes)]);
        if (isFinished) expect(events).toBeGreaterThan(20);
      }
    },
    60_000,
  );

  it("removes leftover partial files with cleanUp()", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes });
    const sending = captureError(
      harness.sender.sendBytes(await harness.connect(), content(3_000_000), { name: "x" }),
    );
    await harness.world.runFor(5);
    expect(await harness.names()).toHaveLength(1);
    await harness.restart(null);
    expect(await harness.names()).toHaveLength(1);
    expect(await harness.wait(harness.receiver.cleanUp("/in"))).toBe(1);
    expect(await harness.names()).toEqual([]);
    expect(await harness.wait(sending)).toMatchObject({
      code: "OCTOPII_LANE_INTERRUPTED",
    });
  });
});
