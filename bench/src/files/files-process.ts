/**
 * A node or a client. Arguments: the options of `createNode` or `connect`, and its probes' port.
 */
import { connect, createNode, keyValueStore, type Node } from "@octopii/core";
import { serveProbes } from "../cluster/serve-probes.js";
import { createFileProbes, type FileProbes, measureRate } from "./file-probes.js";

export type NodeProbes = FileProbes & {
  isLeader(): boolean;
  /** Sends the large file to one other member over the lane. */
  shipLarge(path: string): Promise<number>;
};

const [json = "", port] = process.argv.slice(2);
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
  ...createFileProbes(files),
  isLeader: () => node?.isLeader ?? false,
  shipLarge: (path) =>
    measureRate(path, () => (node as Node).shippingLane.sendFile((options.id % 3) + 1, path)),
} satisfies NodeProbes);
