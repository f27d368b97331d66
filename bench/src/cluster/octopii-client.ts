/** The process that puts load on Octopii. Its argument is a {@link ClientSetup} as JSON. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { identifyForCluster, readCertificateDirectory } from "@octopii/certificates";
import { coordinationStore, createCoordinator } from "@octopii/coordination";
import { type ConnectOptions, connect, startNode } from "@octopii/store";
import { createQuicTransport } from "@octopii/transport-quic";
import { serveRounds } from "./load.js";

/** The options of a remote client, or the directory of the node to run in this process. */
export type ClientSetup =
  | (ConnectOptions & { readonly certificates: string; readonly udpPayloadBytes?: number })
  | { readonly nodeDirectory: string };

const setup = JSON.parse(process.argv[2] ?? "") as ClientSetup;
if ("nodeDirectory" in setup) {
  const config = readFileSync(join(setup.nodeDirectory, "config.json"), "utf8");
  const { certificate, privateKey, authorities, ...options } = JSON.parse(config);
  const node = await startNode(coordinationStore, {
    ...options,
    certificates: setup.nodeDirectory,
  });
  await serveRounds(createCoordinator(node).kv, async () => {
    if (!node.cluster.isLeader)
      await node.cluster.transferLeadership(options.id, { timeoutMs: 60_000 });
  });
} else {
  const { udpPayloadBytes, ...options } = setup;
  // `connect()` has no option for the datagram size.
  const dependencies =
    udpPayloadBytes === undefined
      ? {}
      : {
          transport: createQuicTransport({
            credentials: await readCertificateDirectory(options.certificates),
            identify: identifyForCluster({ cluster: "bench" }),
            udpPayloadBytes,
          }),
        };
  await serveRounds(createCoordinator(connect<typeof coordinationStore>(options, dependencies)).kv);
}
process.exit();
