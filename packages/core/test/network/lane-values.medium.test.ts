import fs from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import {
  byteValues,
  failingSources,
  nonByteValues,
  readableSources,
  readWithPipeline,
} from "@octopii/test-helpers/node-values";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it, onTestFinished, vi } from "vitest";
import { connect, createNode, keyValueStore } from "../../src/index.ts";
import { captureError } from "../support/promises.ts";

const named = { name: "x" };

/** Starts two nodes. Node 2 collects what it receives, and serves the file `held`. */
async function start(sender: "node" | "client") {
  const cluster = await createRealCluster({ size: 2 });
  const received: { data: Uint8Array; metadata: object }[] = [];
  fs.writeFileSync(join(cluster.root, "held"), "held");
  const [node] = await cluster.start((options) =>
    createNode(options, {
      stateMachine: keyValueStore(),
      allowLaneClients: true,
      async onOffer(offer) {
        const { data } = await offer.toMemory();
        received.push({ data, metadata: { ...offer.metadata } });
      },
      onRequest: (request) => request.sendFile(join(cluster.root, "held")),
    }),
  );
  const credentials = await cluster.issueClient();
  const { root, addresses } = cluster;
  if (sender === "node" && node !== undefined) return { root, received, lane: node.shippingLane };
  const client = await connect({ addresses, credentials, transport: "tcp" });
  onTestFinished(() => client.close());
  return { root, received, lane: client.shippingLane };
}

it.each(["node", "client"] as const)("a %s's lane takes the values of Node.js", async (sender) => {
  const { root, received, lane } = await start(sender);
  const takeData = () => received.splice(0).map(({ data }) => data);
  const takeText = () => takeData().map((data) => Buffer.from(data).toString());

  for (const [name, prepare] of Object.entries(readableSources)) {
    const expected = (await readWithPipeline(prepare, root)).toString();
    const source = (await prepare(root))();
    await lane.sendStream(2, source, named);
    await expect(lane.sendStream(2, source, named), name).rejects.toThrow("Create a new one");
    expect(takeText(), name).toEqual([expected]);
  }
  for (const [name, prepare] of Object.entries(failingSources)) {
    const open = await prepare(root);
    await expect(lane.sendStream(2, open(), named), name).rejects.toThrow(/source/);
  }

  for (const [name, create] of Object.entries(nonByteValues)) {
    const value = create() as Uint8Array;
    await expect(lane.sendBytes(2, value, named), name).rejects.toThrow("Uint8Array");
    const sending = lane.sendStream(2, Readable.from([value]), named);
    await expect(sending, name).rejects.toThrow("Uint8Array");
  }
  const bytes = Uint8Array.of(1, 2, 3);
  const detached = captureError(lane.sendBytes(2, bytes, named));
  structuredClone(bytes, { transfer: [bytes.buffer] });
  expect(await detached).toMatchObject({ code: "OCTOPII_LANE_SOURCE_CHANGED" });
  const buffer = Buffer.from("first");
  const reused = captureError(lane.sendBytes(2, buffer, named));
  buffer.write("later");
  expect(await reused).toMatchObject({ code: "OCTOPII_LANE_SOURCE_CHANGED" });
  expect(received).toEqual([]);

  for (const [name, create] of Object.entries(byteValues)) {
    await lane.sendBytes(2, create(), named);
    await lane.sendStream(2, Readable.from([create()]), named);
    expect(takeData(), name).toStrictEqual([Buffer.of(1, 2, 3), Buffer.of(1, 2, 3)]);
  }

  // The caller changes its working directory and its metadata right after the calls.
  const metadata = { part: "1" };
  const cwd = vi.spyOn(process, "cwd").mockReturnValue(root);
  const calls = [lane.sendFile(2, "held", { metadata }), lane.fetchFile(2, "held", "copy")];
  cwd.mockRestore();
  metadata.part = "2";
  await Promise.all(calls);
  expect(received).toMatchObject([{ metadata: { part: "1" } }]);
  expect(fs.readFileSync(join(root, "copy"), "utf8")).toBe("held");
});
