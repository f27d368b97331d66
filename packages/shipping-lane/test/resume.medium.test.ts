import type { Connection } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { maxOutstandingHaves } from "../src/protocol/frame-format.ts";
import { encodeCount, encodeHave, encodeOffer } from "../src/protocol/frames.ts";
import { IncomingProtocol } from "../src/protocol/incoming-protocol.ts";
import { OutgoingProtocol } from "../src/protocol/outgoing-protocol.ts";
import { captureError, content, LaneHarness, partialName } from "./support/harness.ts";
import { chunkBytes, interrupt, openHarness, resume, sendOnly, whole } from "./support/resume.ts";

async function openPartial(harness: LaneHarness) {
  return harness.wait(
    harness.b.fileSystem.open(`/in/${(await harness.names())[0]}`, { mode: "readWrite" }),
  );
}

describe("resuming a transfer", () => {
  it.each<[string, (harness: LaneHarness, connection: Connection) => unknown]>([
    ["a lost connection", (_lab, connection) => connection.close(1, "cut")],
    ["a stall", (harness) => harness.world.runFor(2_000)],
    ["closing the sender", (harness) => harness.wait(harness.sender.close())],
    [
      "closing the receiver",
      (harness) => harness.wait(harness.receiver.close()).then(() => harness.restart(null)),
    ],
    ["killing the receiver", (harness) => harness.restart(null)],
    [
      "an undetected sender crash",
      (harness) => {
        harness.a.crash();
        harness.a = harness.a.restart();
      },
    ],
  ])("sends only the missing chunks after %s", async (_what, happen) => {
    const harness = await openHarness();
    await happen(harness, await sendOnly(harness, 80));
    expect(await harness.names()).toEqual([expect.stringMatching(partialName)]);
    expect(await resume(harness)).toBe(80);
    expect(await harness.names()).toEqual(["x"]);
  });

  it("works for a file in the root directory", async () => {
    const harness = await openHarness();
    harness.receiver.onOffer = async (offer) => void (await offer.saveTo("/x"));
    await interrupt(harness, 80);
    const sending = harness.sender.sendBytes(await harness.connect(), whole, { name: "x" });
    expect((await harness.wait(sending)).resumedBytes).toBe(80 * chunkBytes);
  });

  it("reuses the fsynced data after a power failure", async () => {
    const harness = await LaneHarness.open();
    const large = new Uint8Array(9 * 1024 * 1024).fill(7);
    await sendOnly(harness, 34, large);
    await harness.world.runFor(5_000);
    await harness.restart({ unsynced: "lose" });
    expect((await resume(harness, large)) * chunkBytes).toBe(8 * 1024 * 1024);
  });

  it.each([
    ["changed in one place", whole.map((byte, at) => (at === 5_000 ? byte ^ 1 : byte)), 79],
    ["changed completely", content(whole.length, 2), 0],
    ["grown", content(whole.length + 5_000), 80],
    ["shrunk", whole.subarray(0, 10.5 * chunkBytes), 10.5],
    ["become empty", new Uint8Array(0), 0],
  ])("delivers the current content of a source that has %s", async (_what, now, resumed) => {
    const harness = await openHarness();
    await interrupt(harness, 80);
    expect(await resume(harness, now)).toBe(resumed);
    expect(await harness.names()).toEqual(["x"]);
  });

  it("resends chunks that are corrupt, torn or unreadable in the partial file", async () => {
    const harness = await openHarness();
    await interrupt(harness, 80);
    const file = await openPartial(harness);
    await harness.wait(file.write([new Uint8Array(100)], 3 * chunkBytes));
    await harness.wait(file.truncate(79.5 * chunkBytes));
    await harness.restart(null);
    harness.disk.failNext("read", { code: "EIO", path: "/in", skip: 10 });
    expect(await resume(harness)).toBe(77);
  });

  it("fails with CORRUPT and restarts if the basis changes after comparison", async () => {
    const harness = await openHarness();
    await interrupt(harness, 80);
    const file = await openPartial(harness);
    const onProgress = (): void => void file.write([new Uint8Array(100)], 60 * chunkBytes);
    const sending = harness.sender.sendBytes(await harness.connect(), whole, {
      name: "x",
      onProgress,
    });
    expect(await harness.wait(captureError(sending))).toMatchObject({
      code: "OCTOPII_LANE_CORRUPT",
    });
    expect(await resume(harness)).toBe(0);
  });

  it("keeps the partial file after a crash during comparison", async () => {
    const harness = await openHarness();
    await interrupt(harness, 80);
    await sendOnly(harness, 20);
    await harness.restart(null);
    expect(await resume(harness)).toBe(80);
    expect(await harness.names()).toEqual(["x"]);
  });

  it("prefers a short current partial file to a longer outdated one", async () => {
    const harness = await openHarness();
    await interrupt(harness, 80, content(whole.length, 2));
    await interrupt(harness, 20);
    expect(await resume(harness)).toBe(20);
  });

  it.each(["a", "b"] as const)(
    "does not time out while comparing chunks on the slow disk of %s",
    async (slow) => {
      const harness = await openHarness();
      await harness.put("/out/x", whole);
      await interrupt(harness, 80);
      harness[slow].disk.configure({ readLatency: { minMs: 100, meanMs: 100 } });
      const { resumedBytes, durationMs } = await harness.wait(
        harness.sender.sendFile(await harness.connect(), "/out/x"),
      );
      expect(resumedBytes).toBe(80 * chunkBytes);
      expect(durationMs).toBeGreaterThan(5_000);
    },
  );

  it("does not let another peer replace the transfer or use its partial file", async () => {
    const harness = await openHarness();
    const other = harness.world.process("c");
    await sendOnly(harness, 80);
    const waiting = harness
      .lane(other)
      .sendBytes(await harness.connect(other), whole, { name: "x" });
    await harness.world.runFor(500);
    expect(harness.receiver.stats().receiving).toBe(2);
    expect((await harness.wait(waiting)).resumedBytes).toBe(0);
  });
});

describe("partial files", () => {
  it.each([
    [{ maxPartialBytes: 29 * chunkBytes }, [0, 10, 10]],
    [{ maxPartialBytes: 0 }, [0, 0, 0]],
    [{ maxPartialBytes: 19 * chunkBytes }, [0, 0, 10]],
  ])("removes the oldest to stay within %j", async (options, expected) => {
    const harness = await openHarness(options);
    for (const name of "xyz") await interrupt(harness, 10, whole, name);
    expect(await harness.names()).toHaveLength(expected.filter((chunks) => chunks > 0).length);
    for (const [at, name] of [..."xyz"].entries())
      expect(await resume(harness, whole, name)).toBe(expected[at]);
  });

  it("keeps only the newest 128", async () => {
    const harness = await openHarness();
    for (let i = 0; i <= 128; i++) await interrupt(harness, 1, whole, `${i}`);
    expect(await harness.names()).toHaveLength(128);
    expect(await resume(harness, whole, "0")).toBe(0);
    expect(await resume(harness, whole, "1")).toBe(1);
  });

  it.each([false, true])(
    "removes expired files and unknown formats (restart: %s)",
    async (restarts) => {
      const harness = await openHarness();
      await interrupt(harness, 10);
      await harness.wait(
        harness.b.fileSystem
          .open("/in/.octopii-lane-2-later", { mode: "create" })
          .then((file) => file.write([whole], 0)),
      );
      harness.b.stepWallClock(3 * 24 * 3_600_000 + 1);
      if (restarts) await harness.restart(null);
      await resume(harness, whole, "y");
      expect(await harness.names()).toEqual(["y"]);
    },
  );

  it("removes partial files when the disk is full", async () => {
    const harness = await openHarness();
    harness.disk.configure({ capacityBytes: 150 * chunkBytes });
    await interrupt(harness, 80);
    await expect(resume(harness, whole, "y")).rejects.toMatchObject({
      code: "OCTOPII_LANE_STORAGE_FAILED",
    });
    await resume(harness, whole, "y");
    expect(await harness.names()).toEqual(["y"]);
  });
});

describe("resumption frames", () => {
  const protocolError = expect.objectContaining({ code: "OCTOPII_LANE_PROTOCOL" });
  const body = (frame: Uint8Array): Uint8Array => frame.subarray(4);
  const digest = new Uint8Array(32);

  function offered(features: number): IncomingProtocol {
    const protocol = new IncomingProtocol("a");
    const offer = {
      id: new Uint8Array(16),
      name: "x",
      metadata: {},
      size: 5_000,
      chunkBytes,
      hash: 1,
      features,
    };
    protocol.offer(body(encodeOffer(offer)), false);
    return protocol;
  }

  it("sends no have frames to a sender without the resume feature", () => {
    const protocol = offered(0);
    expect([protocol.accept(3_000), protocol.nextHave()]).toEqual([encodeCount("accept", 0), null]);
  });

  it("accepts copy only for the next chunk, after its have frame", () => {
    const protocol = offered(1);
    protocol.accept(3_000);
    expect(() => protocol.handleFrame(body(encodeCount("copy", 0)))).toThrow(protocolError);
    protocol.have(digest);
    expect(() => protocol.handleFrame(body(encodeCount("copy", 1)))).toThrow(protocolError);
    expect(protocol.handleFrame(body(encodeCount("copy", 0)))).toEqual({
      type: "copy",
      offset: 0,
      length: chunkBytes,
    });
  });

  it("rejects an oversized accept and too many have frames", () => {
    const protocol = new OutgoingProtocol("b", whole.length);
    expect(() => protocol.handleFrame(body(encodeCount("accept", whole.length + 1)))).toThrow(
      protocolError,
    );
    protocol.handleFrame(body(encodeCount("accept", whole.length)));
    for (let i = 0; i < maxOutstandingHaves; i++) protocol.handleFrame(body(encodeHave(digest)));
    expect(() => protocol.handleFrame(body(encodeHave(digest)))).toThrow(protocolError);
  });
});
