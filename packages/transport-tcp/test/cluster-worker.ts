// A worker of node:cluster that listens on the given address, and reports it or the error.
import { createAuthority, identifyForCluster, issueNodeCertificate } from "@octopii/certificates";
import { createTcpTransport } from "../src/index.ts";

const cluster = "reef";
const authority = await createAuthority({ cluster });
const own = await issueNodeCertificate(authority, { cluster, nodeId: 1, name: "worker" });
const transport = createTcpTransport({
  credentials: { ...own, authorities: authority.certificate },
  identify: identifyForCluster({ cluster }),
});
const listening = transport.listen({
  address: `${process.argv[2]}`,
  onConnection: () => undefined,
});
process.send?.(await listening.then(({ address }) => address, String));
