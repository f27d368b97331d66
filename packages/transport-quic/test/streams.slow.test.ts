import { beforeAll } from "vitest";
import { quicTransportDefaults } from "../src/index.ts";
import { testStreams } from "./stream-behaviour.ts";
import { type Cluster, connectPair, createCluster } from "./support.ts";

let cluster: Cluster;

beforeAll(async () => {
  cluster = await createCluster();
});

testStreams(
  "QUIC",
  async () => {
    const pair = await connectPair(cluster);
    return { ...pair, errors: pair.logger.errors };
  },
  {
    sendBufferBytes: quicTransportDefaults.sendBufferBytes,
    windowBytes: quicTransportDefaults.streamWindowBytes,
  },
);

/** Scale for non-default settings. The load still far exceeds their windows and stream limits. */
const share = process.env.OCTOPII_TEST_LONG === undefined ? 1 / 4 : 1;

const small = {
  maxIncomingStreams: 5,
  sendBufferBytes: 4_096,
  streamWindowBytes: 16_384,
  connectionWindowBytes: 65_536,
  udpPayloadBytes: 1_200,
} as const;

testStreams(
  "QUIC with small limits",
  async () => {
    const pair = await connectPair(cluster, { options: small });
    return { ...pair, errors: pair.logger.errors };
  },
  { sendBufferBytes: small.sendBufferBytes, windowBytes: small.streamWindowBytes, share },
);

const other = { udpPayloadBytes: 16_383 } as const;

testStreams(
  "QUIC with large datagrams over IPv6",
  async () => {
    const pair = await connectPair(cluster, { options: other, address: "[::1]:0" });
    return { ...pair, errors: pair.logger.errors };
  },
  {
    sendBufferBytes: quicTransportDefaults.sendBufferBytes,
    windowBytes: quicTransportDefaults.streamWindowBytes,
    share,
  },
);
