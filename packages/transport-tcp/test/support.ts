import { createPairConnector, Nodes } from "../../internal/transport-common/test/support/nodes.ts";
import { createTcpTransport } from "../src/index.ts";

export * from "../../internal/transport-common/test/support/cluster.ts";
export * from "../../internal/transport-common/test/support/nodes.ts";
export * from "../../internal/transport-common/test/support/stalls.ts";
export * from "../../internal/transport-common/test/support/streams.ts";

export const connectPair = createPairConnector(createTcpTransport);
export const createNodes = (clusterName?: string) => new Nodes(createTcpTransport, clusterName);
