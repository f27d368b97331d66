import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { createNode } from "@octopii/core";
import { cborCodec } from "@octopii/rpc";
import type { IncomingOffer } from "@octopii/shipping-lane";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { openWalrus } from "@octopii/walrus";
import { expect, it, onTestFinished, vi } from "vitest";
import { metadata } from "../src/metadata.ts";
import { Segments } from "../src/segments.ts";
import { segmentService } from "../src/services.ts";

const id = { partition: "orders", number: 0 };
const next = { partition: "orders", number: 1 };

/** Starts a node that owns the open segment `id`. */
async function startOwner() {
  const directory = mkdtempSync(join(tmpdir(), "octopii-fencing-"));
  const node = createNode(
    {
      cluster: "development",
      id: 1,
      members: [{ id: 1, address: `127.0.0.1:${await reservePort()}` }],
      directory: join(directory, "metadata"),
      certificates: join(directory, "certificates"),
      dev: true,
    },
    { stateMachine: metadata.create() },
  );
  const wal = await openWalrus({ directory: join(directory, "segments") });
  onTestFinished(async () => {
    await node.close();
    await wal.close();
    rmSync(directory, { recursive: true });
  });
  const segments = new Segments(node, wal);
  node.serve(segmentService, segments.handlers);
  await node.start();
  await metadata.client(node).register({ node: 1, logId: wal.status().logId });
  const owner = node.service(segmentService, 1);
  await owner.open(id);
  expect(await owner.append({ id, text: "first" })).toBe(1);
  return { node, wal, segments, owner };
}

it("refuses an append to a closed segment that is not yet sealed", async () => {
  const { owner } = await startOwner();
  await owner.open(next);
  expect(await owner.append({ id, text: "late" })).toBeNull();
});

it("refuses an append if the segment is sealed after the query", async () => {
  const { node, segments, owner } = await startOwner();
  const query = node.query.bind(node);
  vi.spyOn(node, "query").mockImplementationOnce(async (request, options) => {
    const result = await query(request, options);
    await owner.open(next);
    await segments.seal(id);
    return result;
  });
  expect(await owner.append({ id, text: "late" })).toBeNull();
});

it("neither appends to nor reads a segment of the node's previous disk", async () => {
  const { node, owner } = await startOwner();
  const previous = { node: 1, logId: "previous" };
  await metadata.client(node).register(previous);
  await metadata.client(node).open({ id: next, owner: previous });
  expect(await owner.append({ id: next, text: "late" })).toBeNull();
  const entries = owner.read({ id: next, logId: previous.logId, after: 0 });
  await expect(entries[Symbol.asyncIterator]().next()).rejects.toThrow("The disk was replaced");
});

it("stores concurrent copies once, even if a repair left part of the segment", async () => {
  const { node, wal } = await startOwner();
  // A repair that loses entries gives the log a new ID.
  const logId = "repaired";
  const status = { ...wal.status(), logId };
  vi.spyOn(wal, "status").mockReturnValue(status);
  await metadata.client(node).register({ node: 1, logId });
  const repaired = new Segments(node, wal);
  const payloads = ["first", "second", ""].map((text) => Buffer.from(text));
  const bytes = cborCodec().encode({ id, payloads });
  const pipeTo = vi.fn().mockImplementation((consume) => consume(Readable.from([bytes])));
  const offer: Pick<IncomingOffer, "pipeTo"> = { pipeTo };
  await Promise.all([repaired.receiveCopy(offer), repaired.receiveCopy(offer)]);
  expect(wal.topics().map((topic) => wal.count(topic))).toEqual([1, 3]);
});

it("ends its maintenance without an error if the node closes during a seal", async () => {
  const { node, wal, segments, owner } = await startOwner();
  await owner.open(next);
  vi.spyOn(wal, "readReverse").mockImplementationOnce(async () => {
    await node.close();
    await wal.close();
    return [];
  });
  await expect(segments.maintain()).resolves.toBeUndefined();
});

it.each(["closed", "poisoned"] as const)(
  "stops retrying a copy once the log is %s",
  async (state) => {
    const { wal, segments, owner } = await startOwner();
    await owner.open(next);
    const status = { ...wal.status(), state };
    vi.spyOn(wal, "entries").mockImplementation(() => {
      vi.spyOn(wal, "status").mockReturnValue(status);
      throw new Error("Unreadable.");
    });
    const error = await segments.maintain().catch(String);
    expect(error).toBe(state === "closed" ? undefined : "Error: Unreadable.");
  },
);
