/**
 * A node or a client. Arguments: the options of `createNode` or `connect`, the port of its probes,
 * and the checkout whose build it runs.
 */
import type { Node } from "@octopii/core";
import { importCore } from "../cluster/checkouts.ts";
import { serveProbes } from "../cluster/serve-probes.ts";
import { createFileProbes, type FileProbes, measureSend, type Sample } from "./file-probes.ts";

export type NodeProbes = FileProbes & {
  isLeader(): boolean;
  /** Sends the large file to one other member over the lane. */
  shipLarge(path: string): Promise<Sample>;
};

const [json = "", port, checkout = ""] = process.argv.slice(2);
const { connect, createNode, keyValueStore } = await importCore(checkout);
const options = JSON.parse(json);

async function startNode(): Promise<Node> {
  const node = createNode(options, {
    stateMachine: keyValueStore(),
    allowFileClients: true,
    onOffer: async (offer) => void (await offer.saveTo(`${options.directory}.copy`)),
  });
  await node.start();
  return node;
}

const node = "addresses" in options ? null : await startNode();
const { files } = node ?? (await connect(options));

serveProbes(Number(port), {
  ...createFileProbes(files, async (addresses) => (await connect({ ...options, addresses })).files),
  isLeader: () => node?.isLeader ?? false,
  shipLarge: (path) =>
    measureSend(path, () => (node as Node).shippingLane.sendFile((options.id % 3) + 1, path)),
} satisfies NodeProbes);
