/**
 * A node or a client. Arguments: the options of `createNode` or `connect`, the port of its probes,
 * and the checkout whose build it runs.
 */
import { randomBytes } from "node:crypto";
import type { Node } from "@octopii/core";
import { importCore, importHttp } from "../cluster/checkouts.ts";
import { type RoundResult, runRound } from "../cluster/load.ts";
import { serveProbes } from "../cluster/serve-probes.ts";
import {
  createFileProbes,
  type FileProbes,
  listenOnLoopback,
  measureSend,
  type Sample,
} from "./file-probes.ts";

export type NodeProbes = FileProbes & {
  isLeader(): boolean;
  /** Sends the large file to one other member over the lane. */
  shipLarge(path: string): Promise<Sample>;
  /** Writes the same bytes as new files or in commands, one call at a time. */
  writeAlone(load: {
    call: "put" | "command";
    bytes: number;
    durationMs: number;
  }): Promise<RoundResult>;
  /** Serves the files through `toFileResponse`, and returns the port. */
  serveHttp(): Promise<number>;
};

const [json = "", port, checkout = ""] = process.argv.slice(2);
const { connect, createNode, keyValueClient, keyValueStore } = await importCore(checkout);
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
  writeAlone({ call, bytes, durationMs }) {
    const content = randomBytes(bytes);
    const kv = keyValueClient(node as Node);
    return runRound({ inFlight: 1, durationMs }, (index) =>
      call === "put"
        ? files.put(`lone/${process.pid}/${index}`, content)
        : kv.put(String(index % 8), content).then(() => true),
    );
  },
  async serveHttp() {
    const { sendResponse, toFileResponse } = await importHttp(checkout);
    const type = "image/png";
    // Release 0.1.0 serves named files without the option `prefix`, and refuses that.
    const options = await toFileResponse(
      files,
      "-",
      { method: "HEAD", headers: {} },
      { prefix: "" },
    ).then(
      () => ({ type, prefix: "" }),
      () => ({ type }),
    );
    return listenOnLoopback((request, response) => {
      const name = request.url?.slice(1) ?? "";
      void sendResponse(response, toFileResponse(files, name, request, options));
    });
  },
} satisfies NodeProbes);
