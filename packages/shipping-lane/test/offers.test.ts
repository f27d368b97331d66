import type { Stream } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import type { IncomingOffer, LaneError } from "../src/index.ts";
import { laneProtocol } from "../src/protocol/frame-format.ts";
import { captureError, content, fingerprint, LaneHarness, Pair } from "./support/harness.ts";

describe("the receiver", () => {
  it("rejects an offer if the handler rejects, ignores, throws or is null", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    const send = () =>
      captureError(harness.wait(harness.sender.sendBytes(connection, content(10), { name: "x" })));
    harness.receiver.onOffer = (offer) => offer.reject("only on Sundays.");
    expect(await send()).toMatchObject({
      code: "OCTOPII_LANE_REJECTED",
      outcome: "failed",
      message: "b rejected the transfer: only on Sundays.",
    });
    harness.receiver.onOffer = () => undefined;
    expect(await send()).toMatchObject({
      code: "OCTOPII_LANE_REJECTED",
      message: expect.stringContaining("the offer was not accepted"),
    });
    harness.receiver.onOffer = async () => {
      throw new Error("secret");
    };
    const failed = await send();
    expect(failed).toMatchObject({ code: "OCTOPII_LANE_REJECTED" });
    expect((failed as LaneError).message).not.toContain("secret");
    harness.receiver.onOffer = null;
    expect(await send()).toMatchObject({
      code: "OCTOPII_LANE_REJECTED",
      message: "b rejected the transfer: The receiver does not accept transfers.",
    });
    expect(harness.receiver.stats()).toMatchObject({ receiving: 0, rejectedStreams: 1 });
  });

  it("allows only one decision per offer", async () => {
    const harness = await LaneHarness.open();
    let offer: IncomingOffer | null = null;
    harness.receiver.onOffer = async (one) => {
      offer = one;
      await one.toMemory();
      expect(() => one.reject("no")).toThrow("already accepted or rejected");
      expect(() => one.saveTo("/in/x")).toThrow("already accepted or rejected");
    };
    await harness.wait(
      harness.sender.sendBytes(await harness.connect(), content(10), { name: "x" }),
    );
    await harness.world.runFor(100);
    expect(offer).not.toBeNull();
    expect(harness.warnings).toEqual([]);
  });

  it("enforces size limits before allocating or writing", async () => {
    const harness = await LaneHarness.open(1, {
      maxFileBytes: 1_000,
      maxMemoryBytes: 500,
      maxMemoryTotalBytes: 800,
    });
    const connection = await harness.connect();
    const send = (size: number) =>
      captureError(
        harness.wait(harness.sender.sendBytes(connection, content(size), { name: "x" })),
      );
    expect(await send(1_001)).toMatchObject({
      code: "OCTOPII_LANE_TOO_LARGE",
      message: expect.stringContaining("1001 bytes exceeds the limit of 1000"),
    });
    expect(await send(1_000)).toBeNull();
    harness.receiver.onOffer = async (offer) => {
      await offer.toMemory();
    };
    expect(await send(501)).toMatchObject({ code: "OCTOPII_LANE_TOO_LARGE" });
    expect(await send(500)).toBeNull();
    const both = await harness.wait(
      Promise.all(
        [1, 2].map(() =>
          captureError(harness.sender.sendBytes(connection, content(450), { name: "x" })),
        ),
      ),
    );
    // The second waits for the memory of the first.
    expect(both).toEqual([null, null]);
    // The memory budget has been released.
    expect(await send(500)).toBeNull();
    harness.receiver.onOffer = async (offer) => {
      await offer.saveTo("/in/z", { maxBytes: 2_000 });
    };
    expect(await send(1_500)).toBeNull();
    // The largest size that an offer can declare is rejected without any allocation.
    harness.receiver.onOffer = async (offer) => {
      await offer.saveTo("/in/huge");
    };
    const raw = connection.openStream(laneProtocol);
    raw.write(offerFrame({ size: 2n ** 53n - 1n }));
    const response = await readAll(harness, raw);
    expect(new TextDecoder().decode(response.subarray(8))).toContain("exceeds the limit of 1000");
    expect((await harness.names()).sort()).toEqual(["x", "z"]);
  });

  it("replaces an existing file only with the replace option", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    const send = (seed: number) =>
      captureError(
        harness.wait(harness.sender.sendBytes(connection, content(1_000, seed), { name: "x" })),
      );
    expect(await send(1)).toBeNull();
    expect(await send(2)).toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
    expect(fingerprint(harness.cached("/in/x"))).toBe(fingerprint(content(1_000, 1)));
    harness.receiver.onOffer = async (offer) => {
      await offer.saveTo("/in/x", { replace: true });
    };
    expect(await send(3)).toBeNull();
    expect(fingerprint(harness.cached("/in/x"))).toBe(fingerprint(content(1_000, 3)));
    expect(await harness.names()).toEqual(["x"]);
  });

  it("rejects a second concurrent transfer to the same path", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    const results = await harness.wait(
      Promise.all(
        [1, 2].map((seed) =>
          captureError(harness.sender.sendBytes(connection, content(400_000, seed), { name: "x" })),
        ),
      ),
    );
    expect(results.filter((error) => error === null)).toHaveLength(1);
    expect(results.find((error) => error !== null)).toMatchObject({ code: "OCTOPII_LANE_EXISTS" });
    expect(await harness.names()).toEqual(["x"]);
  });

  it("fails with STORAGE_FAILED if the destination directory is missing", async () => {
    const harness = await LaneHarness.open();
    harness.receiver.onOffer = async (offer) => {
      await offer.saveTo("/none/x");
    };
    const error = await captureError(
      harness.wait(harness.sender.sendBytes(await harness.connect(), content(10), { name: "x" })),
    );
    expect(error).toMatchObject({
      code: "OCTOPII_LANE_STORAGE_FAILED",
      message: expect.stringContaining("ENOENT"),
    });
  });
});

describe("name validation", () => {
  const bad = [
    "",
    ".",
    "..",
    "a/b",
    "../x",
    "/etc/passwd",
    "a\\b",
    "a\0b",
    "a\nb",
    "\u202egnp.exe",
    ".octopii-lane-x",
    "x".repeat(256),
  ];

  it.each(bad.map((name) => [JSON.stringify(name).slice(0, 30), name]))(
    "rejects %s on both the sender and the receiver",
    async (_shown, name) => {
      const harness = await LaneHarness.open();
      const connection = await harness.connect();
      expect(
        await captureError(
          harness.wait(harness.sender.sendBytes(connection, content(1), { name })),
        ),
      ).toMatchObject({
        code: "OCTOPII_LANE_NAME_INVALID",
      });
      let offered = 0;
      harness.receiver.onOffer = () => {
        offered += 1;
      };
      const raw = connection.openStream(laneProtocol);
      raw.write(offerFrame({ name }));
      const response = await readAll(harness, raw);
      expect([response[4], response[5]]).toEqual([7, 13]);
      expect(offered).toBe(0);
    },
  );

  it.each(["a", "Bericht für März.pdf", "日本語", "a..b", "...", "x".repeat(255), "-rf", "a:b"])(
    "accepts %s",
    async (name) => {
      const harness = await LaneHarness.open();
      await harness.wait(harness.sender.sendBytes(await harness.connect(), content(1), { name }));
      expect(await harness.names()).toEqual([name]);
    },
  );

  it("enforces the metadata limits", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    const send = (metadata: Record<string, string>) =>
      captureError(
        harness.wait(harness.sender.sendBytes(connection, content(1), { name: "x", metadata })),
      );
    expect(await send({ a: "x".repeat(17_000) })).toMatchObject({
      code: "OCTOPII_LANE_NAME_INVALID",
    });
    expect(
      await send(Object.fromEntries(Array.from({ length: 65 }, (_, i) => [`k${i}`, ""]))),
    ).toMatchObject({
      code: "OCTOPII_LANE_NAME_INVALID",
    });
    let metadata: unknown = null;
    harness.receiver.onOffer = async (offer) => {
      metadata = offer.metadata;
      await offer.toMemory();
    };
    const most = { größe: "x".repeat(16_000), "": "", ["__proto__"]: "y" };
    expect(await send(most)).toBeNull();
    expect(Object.entries(metadata as object)).toEqual(Object.entries(most));
  });
});

describe("protocol violations", () => {
  const cases: [string, Uint8Array, number][] = [
    ["an empty frame", new Uint8Array(4), 11],
    ["an oversized frame", new Uint8Array([255, 255, 255, 255, 1]), 11],
    ["a chunk before the offer", new Uint8Array([2, 0, 0, 0, 3, 0]), 11],
    ["a truncated offer", new Uint8Array([5, 0, 0, 0, 1, 0, 0, 0, 0]), 11],
    ["an unknown feature", offerFrame({ features: 4 }), 11],
    ["an unknown hash", offerFrame({ hash: 9 }), 11],
    ["a chunk size of zero", offerFrame({ chunkBytes: 0 }), 11],
    ["an oversized chunk size", offerFrame({ chunkBytes: 2 ** 31 }), 11],
    ["a size above 2^53", offerFrame({ size: 2n ** 60n }), 11],
  ];

  it.each(cases)("aborts on %s without affecting other transfers", async (_what, frame, number) => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    const raw = connection.openStream(laneProtocol);
    raw.write(frame);
    const response = await readAll(harness, raw);
    expect([response[4], response[5]]).toEqual([7, number]);
    await harness.wait(harness.sender.sendBytes(connection, content(1), { name: "x" }));
    expect(harness.receiver.stats().receiving).toBe(0);
  });

  it("aborts if the content does not match the offered size or offset", async () => {
    const { crc32 } = await import("node:zlib");
    for (const [size, offset] of [
      [2n, 0n],
      [4n, 0n],
      [3n, 1n],
    ] as const) {
      const harness = await LaneHarness.open();
      const raw = (await harness.connect()).openStream(laneProtocol);
      raw.write(offerFrame({ size }));
      const chunk = new Uint8Array(4 + 14 + 3);
      const view = new DataView(chunk.buffer);
      view.setUint32(0, 17, true);
      chunk[4] = 3;
      view.setBigUint64(6, offset, true);
      view.setUint32(14, crc32(chunk.subarray(18), crc32(chunk.subarray(4, 14))), true);
      raw.write(chunk);
      const end = new Uint8Array(4 + 41);
      end.set([41, 0, 0, 0, 5, 3]);
      raw.write(end);
      raw.end();
      const response = await readAll(harness, raw);
      expect([...lastFrame(response).subarray(0, 2)]).toEqual([7, 11]);
      expect(await harness.names()).toEqual([]);
    }
  });

  it("fails with PROTOCOL on an invalid frame from the receiver", async () => {
    for (const response of [
      [1, 0, 0, 0, 9],
      [0, 0, 0, 0],
      [255, 255, 0, 0],
      [9, 0, 0, 0, 4, 1, 0, 0, 0, 0, 0, 0, 0],
      [2, 0, 0, 0, 7, 1],
    ]) {
      const pair = await Pair.open();
      const connection = await pair.connect();
      const server = pair.accepted[0];
      if (server === undefined) throw new Error("Nothing was accepted.");
      server.onStream = (stream) => void stream.write(new Uint8Array(response));
      expect(
        await captureError(
          pair.settle(pair.sender.sendBytes(connection, content(10), { name: "x" })),
        ),
      ).toMatchObject({
        code: "OCTOPII_LANE_PROTOCOL",
      });
    }
  });

  it("leaves streams of other protocols untouched", async () => {
    const pair = await Pair.open();
    await pair.connect();
    const [server] = pair.accepted;
    const touched: string[] = [];
    const stream = new Proxy({ protocol: "octopii/rpc/1" } as Stream, {
      get: (target, property) =>
        property === "protocol" ? target.protocol : touched.push(String(property)),
      set: (_target, property) => touched.push(String(property)) > 0,
    });
    if (server === undefined) throw new Error("Nothing was accepted.");
    expect(pair.receiver.acceptStream(stream, server)).toBe(false);
    expect(touched).toEqual([]);
  });
});

interface OfferFields {
  readonly name?: string;
  readonly size?: bigint;
  readonly features?: number;
  readonly hash?: number;
  readonly chunkBytes?: number;
}

/**
 * Encodes an offer independently of the implementation, following packages/shipping-lane/FORMAT.md.
 */
function offerFrame({
  name = "x",
  size = 3n,
  features = 0,
  hash = 1,
  chunkBytes = 1_000,
}: OfferFields): Uint8Array {
  const text = new TextEncoder().encode(name);
  const frame = new Uint8Array(4 + 1 + 4 + 1 + 4 + 8 + 16 + 2 + 2 + text.length);
  const view = new DataView(frame.buffer);
  view.setUint32(0, frame.length - 4, true);
  frame[4] = 1;
  view.setUint32(5, features, true);
  frame[9] = hash;
  view.setUint32(10, chunkBytes, true);
  view.setBigUint64(14, size, true);
  view.setUint16(40, text.length, true);
  frame.set(text, 42);
  return frame;
}

function lastFrame(response: Uint8Array): Uint8Array {
  const view = new DataView(response.buffer);
  let at = 0;
  for (let next = 0; next < response.length; next += 4 + view.getUint32(next, true)) at = next;
  return response.subarray(at + 4);
}

async function readAll(harness: LaneHarness, stream: Stream): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  const take = (): void => {
    for (let part = stream.read(); part !== null; part = stream.read()) parts.push(part);
  };
  stream.onReadable = take;
  await harness.world.runFor(1_000);
  take();
  return new Uint8Array(Buffer.concat(parts));
}
