import { isCoreError, type Node } from "@octopii/core";
import type { PeerIdentity } from "@octopii/interfaces";

/** Whether a peer has the rights of the `admin` role over the rows. */
export function mayEdit(cluster: Node, peer: PeerIdentity): boolean {
  try {
    cluster.checkPermission(peer, "edit");
    return true;
  } catch (error) {
    if (isCoreError(error, "OCTOPII_PERMISSION_DENIED")) return false;
    throw error;
  }
}
