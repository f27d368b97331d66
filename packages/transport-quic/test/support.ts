import { createPairConnector, Nodes } from "../../internal/transport-common/test/support/nodes.js";
import { createQuicTransport } from "../src/index.js";

export * from "../../internal/transport-common/test/support/cluster.js";
export * from "../../internal/transport-common/test/support/nodes.js";
export * from "../../internal/transport-common/test/support/stalls.js";
export * from "../../internal/transport-common/test/support/streams.js";

export const connectPair = createPairConnector(createQuicTransport);
export const createNodes = (clusterName?: string) => new Nodes(createQuicTransport, clusterName);
