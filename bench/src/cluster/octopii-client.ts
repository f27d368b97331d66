/** The process that puts load on Octopii. Its argument is a {@link ClientSetup} as JSON. */
import { identifyForCluster, readCertificateDirectory } from "@octopii/certificates";
import { createCoordinator } from "@octopii/coordination";
import { type ConnectOptions, connect } from "@octopii/store";
import { createQuicTransport } from "@octopii/transport-quic";
import type { accountsStore } from "./databases/accounts.js";
import { serveRounds } from "./load.js";

/** The options of the client. */
export type ClientSetup = Omit<ConnectOptions, "version"> & {
  readonly certificates: string;
  readonly udpPayloadBytes?: number;
};

const setup = JSON.parse(process.argv[2] ?? "") as ClientSetup;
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
process.exit();
