import fs from "node:fs";
import { describe, expect, it, onTestFinished } from "vitest";
import { IncomingProtocol } from "../src/protocol/incoming-protocol.js";
import { OutgoingProtocol } from "../src/protocol/outgoing-protocol.js";
import { captureError, content, fingerprint, LaneHarness } from "./support/harness.js";
import { TransportHarness } from "./support/transport-harness.js";

describe("on simulated disks", () => {
  const files = { a: content(10), "s/empty": content(0), "s/t/big": content(600_000) };

  async function setUp() {
    const harness = await LaneHarness.open(1, { chunkBytes: 16_384 });
    await harness.wait(harness.a.fileSystem.makeDirectory("/out/s/t"));
    await harness.wait(harness.a.fileSystem.makeDirectory("/out/void"));
    for (const [path, bytes] of Object.entries(files)) await harness.put(`/out/${path}`, bytes);
    const send = async (options = {}) => {
      harness.receiver.onOffer = async (offer) => {
        await offer.saveTo(`/in/${offer.name}`, { recursive: true });
      };
      return harness.wait(harness.sender.sendDirectory(await harness.connect(), "/out", options));
    };
    const expectDurable = async (): Promise<void> => {
      await harness.restart({ unsynced: "lose" });
      for (const [path, bytes] of Object.entries(files))
        expect(fingerprint(harness.cached(`/in/out/${path}`))).toBe(fingerprint(bytes));
      expect(await harness.wait(harness.b.fileSystem.readDirectory("/in/out/void"))).toEqual([]);
    };
    return { harness, send, expectDurable };
  }

  it("makes every entry durable, and reports the progress of the whole", async () => {
    const { send, expectDurable } = await setUp();
    const progress: unknown[] = [];
    const result = await send({ onProgress: (update: unknown) => progress.push(update) });
    expect(result).toEqual({ files: 3, bytes: 600_010, resumedBytes: 0 });
    expect(progress.at(-1)).toEqual({ transferredBytes: 600_010, totalBytes: 600_010 });
    await expectDurable();
    expect(await send()).toEqual({ files: 3, bytes: 600_010, resumedBytes: 600_010 });
  });

  it("resumes inside a file after an interruption", async () => {
    const { harness, send, expectDurable } = await setUp();
    const onProgress = ({ transferredBytes }: { transferredBytes: number }): void => {
      if (transferredBytes > 100_000) void harness.sender.close();
    };
    await expect(send({ onProgress })).rejects.toMatchObject({ code: "OCTOPII_LANE_CLOSED" });
    harness.sender = harness.lane(harness.a);
    expect((await send()).resumedBytes).toBeGreaterThan(100_000);
    await expectDurable();
  });

  it("cleans up the partial files in subdirectories", async () => {
    const { harness, send } = await setUp();
    const onProgress = ({ transferredBytes }: { transferredBytes: number }): void => {
      if (transferredBytes > 100_000) void harness.sender.close();
    };
    await captureError(send({ onProgress }));
    await harness.wait(harness.receiver.close());
    expect(await harness.wait(harness.receiver.cleanUp("/in"))).toBe(1);
    expect(await harness.wait(harness.b.fileSystem.readDirectory("/in/out/s/t"))).toEqual([]);
  });

  it("fsyncs a file that it skips", async () => {
    const { harness, send, expectDurable } = await setUp();
    await harness.wait(harness.b.fileSystem.makeDirectory("/in/out/s/t"));
    const file = await harness.wait(
      harness.b.fileSystem.open("/in/out/s/t/big", { mode: "create" }),
    );
    await harness.wait(file.write([files["s/t/big"]], 0));
    expect((await send()).resumedBytes).toBe(600_000);
    await expectDurable();
  });

  it("rejects names that differ only in case before it sends anything", async () => {
    const { harness, send } = await setUp();
    await harness.put("/out/s/EMPTY", content(1));
    await expect(send()).rejects.toMatchObject({ code: "OCTOPII_LANE_NAME_INVALID" });
    expect(await harness.names()).toEqual([]);
  });
});

describe("on a real disk", () => {
  async function setUp(options = { recursive: true, replace: true }) {
    const harness = await TransportHarness.open("memory");
    onTestFinished(() => harness.close());
    const at = (path: string): string => `${harness.directory}/${path}`;
    for (const path of ["d/s", "in", "outside"]) fs.mkdirSync(at(path), { recursive: true });
    fs.writeFileSync(at("d/s/f"), "new", { mode: 0o700 });
    harness.receiver.onOffer = async (offer) => {
      await offer.saveTo(at(`in/${offer.name}`), options);
    };
    const connection = await harness.dial();
    const send = () => captureError(harness.lane().sendDirectory(connection, at("d")));
    return { at, send, receiver: harness.receiver };
  }

  it("compares content, not size and time, and leaves an equal file in place", async () => {
    const { at, send } = await setUp();
    expect(await send()).toBeNull();
    const { ino, mode } = fs.statSync(at("in/d/s/f"));
    expect(mode).toBe(fs.statSync(at("d/s/f")).mode);
    expect(await send()).toBeNull();
    expect(fs.statSync(at("in/d/s/f")).ino).toBe(ino);
    fs.writeFileSync(at("in/d/s/f"), "old");
    for (const path of ["d/s/f", "in/d/s/f"]) fs.utimesSync(at(path), 1, 1);
    expect(await send()).toBeNull();
    expect(fs.readFileSync(at("in/d/s/f"), "utf8")).toBe("new");
  });

  it.each(["in/d", "in/d/s", "in/d/s/f"])("does not write through a link at %s", async (link) => {
    const { at, send } = await setUp();
    fs.mkdirSync(at(link.slice(0, -2)), { recursive: true });
    fs.symlinkSync(at("outside"), at(link), "junction");
    expect(await send()).toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
    expect(fs.readdirSync(at("outside"))).toEqual([]);
  });

  it("sends nothing if the source contains a link", async () => {
    const { at, send } = await setUp();
    fs.symlinkSync(at("outside"), at("d/link"), "junction");
    expect(await send()).toMatchObject({ code: "OCTOPII_LANE_SOURCE_FAILED" });
    expect(fs.readdirSync(at("in"))).toEqual([]);
  });

  it("does not read through a link that replaces a subdirectory after the listing", async () => {
    const { at, send, receiver } = await setUp();
    fs.writeFileSync(at("outside/f"), "key");
    const save = receiver.onOffer;
    receiver.onOffer = (offer) => {
      if (offer.relativePath === "") {
        fs.renameSync(at("d/s"), at("moved"));
        fs.symlinkSync(at("outside"), at("d/s"), "junction");
      }
      return save?.(offer);
    };
    expect(await send()).toMatchObject({
      code: "OCTOPII_LANE_SOURCE_CHANGED",
      details: { relativePath: "s/f" },
    });
    expect(fs.readdirSync(at("in/d/s"))).toEqual([]);
  });

  it("keeps a different file unless the receiver sets replace", async () => {
    const { at, send } = await setUp({ recursive: true, replace: false });
    expect(await send()).toBeNull();
    fs.writeFileSync(at("in/d/s/f"), "old");
    expect(await send()).toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
    expect(fs.readFileSync(at("in/d/s/f"), "utf8")).toBe("old");
  });

  it("is rejected unless the receiver sets recursive", async () => {
    const { at, send } = await setUp({ recursive: false, replace: true });
    expect(await send()).toMatchObject({ code: "OCTOPII_LANE_REJECTED" });
    expect(fs.readdirSync(at("in"))).toEqual([]);
  });
});

it.each(["../x", "a/../../x", "/etc/x", "a//x", "a\\..\\x", "C:/x", "a/NUL", "a/.. /x"])(
  "a Windows receiver rejects the path %s",
  (path) => {
    const entry = { names: [path], checksum: null };
    const transfer = { id: content(16), name: "d", size: 0, chunkBytes: 1, metadata: {}, entry };
    const frame = new OutgoingProtocol("b", 0).offer(transfer).subarray(4);
    expect(() => new IncomingProtocol("a").offer(frame, true)).toThrow("invalid name");
  },
);
