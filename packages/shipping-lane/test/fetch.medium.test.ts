import { describe, expect, it } from "vitest";
import type { FetchOptions, ShippingLaneOptions } from "../src/index.ts";
import { encodeRequest } from "../src/protocol/frames.ts";
import { captureError, content, fingerprint, sha256, tampered } from "./support/harness.ts";
import { openHarness } from "./support/resume.ts";

const blob = content(8_000);
/** A transfer of `blob` then takes twice the timeout. */
const slow = { maxBytesPerSecond: 4_000 };

/** `b` holds `/in/blob`, and `a` fetches into `/out`. */
async function setUp(options: ShippingLaneOptions = {}) {
  const harness = await openHarness(options);
  const connection = await harness.connect();
  await harness.wait(harness.sender.sendBytes(connection, blob, { name: "blob" }));
  harness.receiver.onRequest = async (request) => {
    if (request.name === "private") return request.reject(`not for ${request.peer.name}`);
    if (request.name === "bug") throw new Error("secret");
    await request.sendFile(`/in/${request.name}`);
  };
  const fetch = (name = "blob", fetchOptions: FetchOptions = {}, over = connection) =>
    harness.sender.fetchFile(over, name, "/out/copy", fetchOptions);
  const readCopy = () => fingerprint(harness.a.disk.readCached("/out/copy"));
  return { harness, connection, fetch, readCopy };
}

describe("fetchFile", () => {
  it.each([
    ["private", {}, "REJECTED", /not for a/],
    ["bug", {}, "REJECTED", /not accepted\.$/],
    ["missing", {}, "SOURCE_FAILED", /^[^/]*ENOENT[^/]*$/],
    ["blob", { maxBytes: 10 }, "TOO_LARGE", /maxBytes/],
    ["blob", { checksum: "0".repeat(64) }, "CORRUPT", /not the requested/],
  ])("of %s with %j fails with %s", async (name, options, code, message) => {
    const { harness, fetch } = await setUp();
    expect(await harness.wait(captureError(fetch(name, options)))).toMatchObject({
      code: `OCTOPII_LANE_${code}`,
      message: expect.stringMatching(message),
    });
    await harness.world.runFor(100);
    expect(await harness.wait(harness.a.fileSystem.readDirectory("/out"))).toEqual([]);
    expect(harness.receiver.stats().receiving).toBe(0);
  });

  it("is rejected without onRequest", async () => {
    const { harness, fetch } = await setUp();
    harness.receiver.onRequest = null;
    await expect(harness.wait(fetch())).rejects.toThrow("no onRequest handler");
  });

  it("does not pass an unsafe name to the handler", async () => {
    const { harness, connection, fetch } = await setUp();
    const forged = tampered(connection, (bytes, at) =>
      at === 0 ? encodeRequest("../in/blob") : bytes,
    );
    await expect(harness.wait(fetch("blob", {}, forged))).rejects.toThrow("path separator");
  });

  it("resumes after an interruption", async () => {
    const { harness, connection, fetch, readCopy } = await setUp(slow);
    const first = captureError(fetch());
    await harness.world.runFor(1_000);
    connection.close(1, "cut");
    expect(await harness.wait(first)).toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED" });
    const second = fetch("blob", { checksum: sha256(blob) }, await harness.connect());
    expect((await harness.wait(second)).resumedBytes).toBeGreaterThan(0);
    expect(readCopy()).toBe(fingerprint(blob));
  });

  it.each([
    ["a node of the same cluster", { nodeId: 2 }, { checksum: sha256(blob) }, true],
    ["such a node without a checksum", { nodeId: 2 }, {}, false],
    ["a node of another cluster", { cluster: "other" }, { checksum: sha256(blob) }, false],
    ["a client", { nodeId: null }, { checksum: sha256(blob) }, false],
  ])("shares a node's partial file only safely: %s", async (_, change, options, isShared) => {
    const { harness, connection, fetch } = await setUp(slow);
    const peer = { name: "first", cluster: "test", nodeId: 1 };
    const first = captureError(fetch("blob", options, Object.assign(connection, { peer })));
    await harness.world.runFor(1_000);
    connection.close(1, "cut");
    await harness.wait(first);
    const other = { peer: { ...peer, name: "second", ...change } };
    const second = fetch("blob", options, Object.assign(await harness.connect(), other));
    expect((await harness.wait(second)).resumedBytes > 0).toBe(isShared);
  });

  it("times out if the handler hangs, and aborts the request's signal", async () => {
    const { harness, fetch } = await setUp();
    harness.receiver.onRequest = ({ signal }) =>
      new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()));
    await expect(harness.wait(fetch("blob", { noProgressTimeoutMs: 50 }))).rejects.toThrow("50 ms");
    await harness.world.runFor(100);
    expect(harness.receiver.stats().receiving).toBe(0);
  });

  it.each(["sender", "receiver"] as const)("fails with CLOSED if the %s closes", async (side) => {
    const { harness, fetch } = await setUp(slow);
    const fetching = captureError(fetch());
    await harness.world.runFor(500);
    await harness.wait(harness[side].close());
    expect(await harness.wait(fetching)).toMatchObject({ code: "OCTOPII_LANE_CLOSED" });
  });

  it("waits in both queues and for its path without timing out", async () => {
    const limits = { maxReceivingPerPeer: 2, maxSendingPerConnection: 3 };
    const { harness, fetch, readCopy } = await setUp({ ...slow, ...limits });
    await harness.wait(Promise.all([fetch(), fetch(), fetch(), fetch()]));
    expect(readCopy()).toBe(fingerprint(blob));
  });
});

describe.each([false, true])("concurrent transfers to one path with replace %s", (replace) => {
  /** Sends twice on one connection, then from the same peer on another, and from another peer. */
  async function race(getContent: (index: number) => Uint8Array) {
    const harness = await openHarness();
    harness.receiver.onOffer = async (offer) => void (await offer.saveTo("/in/x", { replace }));
    const first = await harness.connect();
    const others = [await harness.connect(), await harness.connect(harness.world.process("c"))];
    const sends = [first, first, ...others].map((connection, index) =>
      captureError(harness.sender.sendBytes(connection, getContent(index), { name: "x", ...slow })),
    );
    const errors = await harness.wait(Promise.all(sends));
    expect(await harness.names()).toEqual(["x"]);
    return { errors, saved: fingerprint(harness.disk.readDurable("/in/x")) };
  }

  it("all succeed with the same content", async () => {
    expect(await race(() => blob)).toEqual({
      errors: Array(4).fill(null),
      saved: fingerprint(blob),
    });
  });

  it(replace ? "all succeed with different content" : "keep the first content", async () => {
    const { errors, saved } = await race((index) => content(8_000, index + 1));
    const conflicts = Array(replace ? 0 : 3).fill({ code: "OCTOPII_LANE_EXISTS" });
    expect(errors.filter(Boolean)).toMatchObject(conflicts);
    const accepted = errors.flatMap((error, index) =>
      error === null ? fingerprint(content(8_000, index + 1)) : [],
    );
    expect(accepted).toContain(saved);
  });
});

it("keeps the last accepted of overlapping replacements", async () => {
  const { harness, connection } = await setUp(slow);
  harness.receiver.onOffer = (offer) => offer.saveTo("/in/x", { replace: true });
  const sends: Promise<unknown>[] = [];
  for (const version of [1, 2, 3, 4]) {
    const sending = harness.sender.sendBytes(connection, content(8_000, version), { name: "x" });
    sends.push(captureError(sending));
    await harness.world.runFor(330);
  }
  expect(await harness.wait(Promise.all(sends))).toEqual(Array(4).fill(null));
  expect(fingerprint(harness.disk.readDurable("/in/x"))).toBe(fingerprint(content(8_000, 4)));
});

it("completes 50 transfers from one certificate although each sender pauses", async () => {
  const harness = await openHarness({ noProgressTimeoutMs: 30_000 });
  async function* generate() {
    await new Promise<void>((resolve) => harness.a.scheduler.setTimer(2_000, resolve));
    yield blob;
  }
  const connections = [await harness.connect(), await harness.connect()];
  const sends = connections.flatMap((connection) =>
    Array.from({ length: 25 }, () =>
      captureError(harness.sender.sendStream(connection, generate(), { name: "x" })),
    ),
  );
  expect(await harness.wait(Promise.all(sends))).toEqual(Array(50).fill(null));
});

it("makes equal content durable after its directory fsync has failed", async () => {
  const { harness, connection } = await setUp();
  const send = (bytes: Uint8Array) =>
    harness.wait(captureError(harness.sender.sendBytes(connection, bytes, { name: "x" })));
  harness.disk.failNext("syncDirectory", { code: "EIO", path: "/in" });
  expect(await send(blob)).toMatchObject({ outcome: "unknown" });
  expect(await harness.names()).toEqual(["blob"]);
  harness.disk.failNext("syncDirectory", { code: "EIO", path: "/in" });
  harness.disk.failNext("remove", { code: "EIO", path: "/in/x" });
  expect(await send(blob)).toMatchObject({ outcome: "unknown" });
  expect(await send(blob)).toMatchObject({ code: "OCTOPII_LANE_STORAGE_FAILED" });
  await harness.wait(harness.b.fileSystem.remove("/in/x"));
  expect(await send(blob)).toBeNull();
  expect(await harness.names()).toEqual(["blob", "x"]);
  await harness.restart({ unsynced: "lose" });
  expect(fingerprint(harness.cached("/in/x"))).toBe(fingerprint(blob));
});

it("keeps an equal file after a directory could not be opened for its fsync", async () => {
  const { harness, connection } = await setUp();
  const { fileSystem } = harness.b;
  const send = () =>
    harness.wait(captureError(harness.sender.sendBytes(connection, blob, { name: "x" })));
  const { syncDirectory } = fileSystem;
  fileSystem.syncDirectory = () => Promise.reject(Object.assign(new Error(), { code: "EMFILE" }));
  expect(await send()).toMatchObject({ outcome: "unknown" });
  fileSystem.syncDirectory = syncDirectory;
  const before = await harness.wait(fileSystem.stat("/in/x"));
  expect(await send()).toBeNull();
  expect(await harness.wait(fileSystem.stat("/in/x"))).toEqual(before);
});

it("does not let other content take a blob's name if saveTo() has a checksum", async () => {
  const { harness, connection } = await setUp();
  const name = sha256(blob);
  harness.receiver.onOffer = (offer) => offer.saveTo("/in/x", { checksum: offer.name });
  const send = (bytes: Uint8Array) =>
    harness.wait(captureError(harness.sender.sendBytes(connection, bytes, { name })));
  expect(await send(content(10))).toMatchObject({ code: "OCTOPII_LANE_CORRUPT" });
  expect(await send(blob)).toBeNull();
});

it.each([7_999, 8_000, 8_001])(
  "compares a stream of %i bytes with the whole file",
  async (size) => {
    const { harness, connection } = await setUp();
    async function* generate() {
      yield content(size);
    }
    const sending = harness.sender.sendStream(connection, generate(), { name: "blob" });
    const conflict = expect.objectContaining({ code: "OCTOPII_LANE_EXISTS" });
    expect(await harness.wait(captureError(sending))).toEqual(
      size === blob.length ? null : conflict,
    );
  },
);
