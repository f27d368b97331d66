import type { PeerIdentity } from "@octopii/interfaces";

/**
 * The peers of a node's connection to itself, and of the connections that
 * `EmbeddedNode.listenLocally` has accepted. Their calls count as calls by the node's own process.
 * No certificate or message can name an object in this set.
 */
export const attachedPeers: WeakSet<PeerIdentity> = new WeakSet();
