import type { Identify, PeerIdentity, Transport } from "@octopii/interfaces";
import type { TransportFixture } from "../../src/transport-conformance/index.ts";

/** Stands in for the check of a signature, which an identity in memory does not have. */
export const identify: Identify = ([leaf]) => {
  const peer = JSON.parse(new TextDecoder().decode(leaf));
  return peer.isForged ? { accepted: false, reason: "forged" } : { accepted: true, peer };
};

/** Returns the conformance suite's `createPeer` for in-memory transports. */
export function createPeerFactory(
  cluster: string,
  create: (host: string, identity: PeerIdentity) => Transport,
): TransportFixture["createPeer"] {
  let count = 0;
  return async (request) => {
    const serialNumber = `A${++count}`;
    const transport = create(`peer${count}`, {
      ...request,
      cluster: request.isForeign ? "other" : cluster,
      serialNumber,
    });
    return { transport, serialNumber, listenAddress: `peer${count}:0` };
  };
}
