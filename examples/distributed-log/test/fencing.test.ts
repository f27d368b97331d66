import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode } from "@octopii/core";
import { openWalrus } from "@octopii/walrus";
import { expect, it, onTestFinished, vi } from "vitest";
import { reservePort } from "../../../tools/suite/reserve-ports.js";
import { metadata } from "../src/metadata.js";
import { Segments } from "../src/segments.js";
import { segmentService } from "../src/services.js";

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
  return { node, segments, owner };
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
