import type { Connection } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { havesAheadLimit } from "../src/protocol/frame-format.js";
import { encodeCount, encodeHave, encodeOffer } from "../src/protocol/frames.js";
import { IncomingProtocol } from "../src/protocol/incoming-protocol.js";
import { OutgoingProtocol } from "../src/protocol/outgoing-protocol.js";
import { content, errorOf, LaneLab, partialName } from "./support/lane-lab.js";
import { chunkBytes, interrupt, openLab, resume, sendOnly, whole } from "./support/resuming.js";

async function openPartial(lab: LaneLab) {
  return lab.wait(lab.b.fileSystem.open(`/in/${(await lab.names())[0]}`, { mode: "readWrite" }));
}

describe("a file that is sent again", () => {
  it.each<[string, (lab: LaneLab, connection: Connection) => unknown]>([
    ["a lost connection", (_lab, connection) => connection.close(1, "cut")],
    ["a stall", (lab) => lab.world.runFor(2_000)],
    ["the sender has closed", (lab) => lab.wait(lab.sender.close())],
    [
      "the receiver has closed",
      (lab) => lab.wait(lab.receiver.close()).then(() => lab.restart(null)),
    ],
    ["the receiver was killed", (lab) => lab.restart(null)],
    [
      "a crash of the sender that the receiver has not noticed",
      (lab) => {
        lab.a.crash();
        lab.a = lab.a.restart();
      },
    ],
  ])("after %s travels only where it is missing", async (_what, happen) => {
    const lab = await openLab();
    await happen(lab, await sendOnly(lab, 80));
    expect(await lab.names()).toEqual([expect.stringMatching(partialName)]);
    expect(await resume(lab)).toBe(80);
    expect(await lab.names()).toEqual(["x"]);
  });

  it("after a power failure resumes with what was flushed", async () => {
    const lab = await LaneLab.open();
    const large = new Uint8Array(9 * 1024 * 1024).fill(7);
    await sendOnly(lab, 34, large);
    await lab.world.runFor(5_000);
    await lab.restart({ unsynced: "lose" });
    expect((await resume(lab, large)) * chunkBytes).toBe(8 * 1024 * 1024);
  });

  it.each([
    ["changed in one place", whole.map((byte, at) => (at === 5_000 ? byte ^ 1 : byte)), 79],
    ["changed all over", content(whole.length, 2), 0],
    ["grown", content(whole.length + 5_000), 80],
    ["shrunk", whole.subarray(0, 10.5 * chunkBytes), 10.5],
    ["become empty", new Uint8Array(0), 0],
  ])("and has %s arrives as it is now", async (_what, now, resumed) => {
    const lab = await openLab();
    await interrupt(lab, 80);
    expect(await resume(lab, now)).toBe(resumed);
    expect(await lab.names()).toEqual(["x"]);
  });

  it("travels where what was kept is damaged, torn or unreadable", async () => {
    const lab = await openLab();
    await interrupt(lab, 80);
    const file = await openPartial(lab);
    await lab.wait(file.write([new Uint8Array(100)], 3 * chunkBytes));
    await lab.wait(file.truncate(79.5 * chunkBytes));
    await lab.restart(null);
    lab.disk.failNext("read", { code: "EIO", path: "/in", skip: 10 });
    expect(await resume(lab)).toBe(77);
  });

  it("is not published if what was kept changes after it was compared, and then begins anew", async () => {
    const lab = await openLab();
    await interrupt(lab, 80);
    const file = await openPartial(lab);
    const onProgress = (): void => void file.write([new Uint8Array(100)], 60 * chunkBytes);
    const sending = lab.sender.sendBytes(await lab.connect(), whole, { name: "x", onProgress });
    expect(await lab.wait(errorOf(sending))).toMatchObject({ code: "OCTOPII_LANE_CORRUPT" });
    expect(await resume(lab)).toBe(0);
  });

  it("loses nothing by a crash while it is compared", async () => {
    const lab = await openLab();
    await interrupt(lab, 80);
    await sendOnly(lab, 20);
    await lab.restart(null);
    expect(await resume(lab)).toBe(80);
    expect(await lab.names()).toEqual(["x"]);
  });

  it("gets further with each attempt, though more was kept of its former content", async () => {
    const lab = await openLab();
    await interrupt(lab, 80, content(whole.length, 2));
    await interrupt(lab, 20);
    expect(await resume(lab)).toBe(20);
  });

  it.each(["a", "b"] as const)(
    "does not time out while the slow disk of %s is compared",
    async (slow) => {
      const lab = await openLab();
      await lab.put("/out/x", whole);
      await interrupt(lab, 80);
      lab[slow].disk.configure({ readLatency: { minMs: 100, meanMs: 100 } });
      const { resumedBytes, durationMs } = await lab.wait(
        lab.sender.sendFile(await lab.connect(), "/out/x"),
      );
      expect(resumedBytes).toBe(80 * chunkBytes);
      expect(durationMs).toBeGreaterThan(5_000);
    },
  );

  it("by another peer neither ends the first one's transfer, nor is told what that has left", async () => {
    const lab = await openLab();
    const other = lab.world.process("c");
    await sendOnly(lab, 80);
    await expect(resume(lab, whole, "x", other)).rejects.toMatchObject({
      code: "OCTOPII_LANE_EXISTS",
    });
    await lab.world.runFor(2_000);
    expect(await resume(lab, whole, "x", other)).toBe(0);
  });
});

describe("partial files", () => {
  it.each([
    [{ maxPartialFiles: 2 }, [0, 10, 10]],
    [{ maxPartialFiles: 0 }, [0, 0, 0]],
    [{ maxPartialBytes: 19 * chunkBytes }, [0, 0, 10]],
  ])("are bounded by %j: the oldest go", async (options, expected) => {
    const lab = await openLab(options);
    for (const name of "xyz") await interrupt(lab, 10, whole, name);
    expect(await lab.names()).toHaveLength(expected.filter((chunks) => chunks > 0).length);
    for (const [at, name] of [..."xyz"].entries())
      expect(await resume(lab, whole, name)).toBe(expected[at]);
  });

  it.each([false, true])(
    "go when they are too old, or of another format (restart: %s)",
    async (restarts) => {
      const lab = await openLab({ maxPartialAgeMs: 5_000 });
      await interrupt(lab, 10);
      await lab.wait(
        lab.b.fileSystem
          .open("/in/.octopii-lane-2-later", { mode: "create" })
          .then((file) => file.write([whole], 0)),
      );
      await lab.world.runFor(5_000);
      if (restarts) await lab.restart(null);
      await resume(lab, whole, "y");
      expect(await lab.names()).toEqual(["y"]);
    },
  );

  it("make room when the disk is full", async () => {
    const lab = await openLab();
    lab.disk.configure({ capacityBytes: 150 * chunkBytes });
    await interrupt(lab, 80);
    await expect(resume(lab, whole, "y")).rejects.toMatchObject({
      code: "OCTOPII_LANE_STORAGE_FAILED",
    });
    await resume(lab, whole, "y");
    expect(await lab.names()).toEqual(["y"]);
  });
});

describe("the frames of resumption", () => {
  const nonsense = expect.objectContaining({ code: "OCTOPII_LANE_PROTOCOL" });
  const body = (frame: Uint8Array): Uint8Array => frame.subarray(4);
  const digest = new Uint8Array(32);

  function offered(features: number): IncomingProtocol {
    const protocol = new IncomingProtocol("a");
    const offer = {
      id: new Uint8Array(16),
      name: Uint8Array.of(120),
      fields: [],
      size: 5_000,
      chunkBytes,
      hash: 1,
      features,
    };
    protocol.offer(body(encodeOffer(offer)), false);
    return protocol;
  }

  it("are not sent to a sender that does not know them", () => {
    const protocol = offered(0);
    expect([protocol.accept(3_000), protocol.dueHave()]).toEqual([encodeCount("accept", 0), null]);
  });

  it("copy nothing but the next chunk, after its digest was told", () => {
    const protocol = offered(1);
    protocol.accept(3_000);
    expect(() => protocol.arrival(body(encodeCount("copy", 0)))).toThrow(nonsense);
    protocol.have(digest);
    expect(() => protocol.arrival(body(encodeCount("copy", 1)))).toThrow(nonsense);
    expect(protocol.arrival(body(encodeCount("copy", 0)))).toEqual({
      type: "copy",
      offset: 0,
      length: chunkBytes,
    });
  });

  it("claim no more than was offered, and do not pile up at the sender", () => {
    const protocol = new OutgoingProtocol("b", whole.length);
    expect(() => protocol.answer(body(encodeCount("accept", whole.length + 1)))).toThrow(nonsense);
    protocol.answer(body(encodeCount("accept", whole.length)));
    for (let i = 0; i < havesAheadLimit; i++) protocol.answer(body(encodeHave(digest)));
    expect(() => protocol.answer(body(encodeHave(digest)))).toThrow(nonsense);
  });
});
