import type { PeerIdentity } from "@octopii/interfaces";

/**
 * The peers of the connections that `EmbeddedNode.listenLocally` has accepted. Their calls count as
 * calls by the node's own process. The set holds objects, so no certificate or message can name one.
 */
export const attachedPeers: WeakSet<PeerIdentity> = new WeakSet();
