/** The process that puts load on Octopii. Its argument is a {@link ClientSetup} as JSON. */
import { identifyForCluster, readCertificateDirectory } from "@octopii/certificates";
import { coordinationStore, createCoordinator } from "@octopii/coordination";
import { type ConnectOptions, connect, startNode } from "@octopii/store";
import { createQuicTransport } from "@octopii/transport-quic";
import type { accountsStore } from "./databases/accounts.js";
import { serveRounds } from "./load.js";
import { readNodeOptions } from "./node-options.js";

/** The options of a remote client, or the directory of the node to run in this process. */
export type ClientSetup =
  | (Omit<ConnectOptions, "version"> & {
      readonly certificates: string;
      readonly udpPayloadBytes?: number;
    })
  | { readonly nodeDirectory: string };

const setup = JSON.parse(process.argv[2] ?? "") as ClientSetup;
if ("nodeDirectory" in setup) {
  const options = readNodeOptions(setup.nodeDirectory);
  const node = await startNode(coordinationStore, options);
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
  const client = connect<typeof accountsStore>(options, dependencies);
  const { kv } = createCoordinator(client);
  await serveRounds({
    put: (key, value) => kv.put(key, value),
    get: (key) => kv.get(key),
    transfer: (from, to) => client.commands.transfer({ from, to }),
  });
}
process.exit();
