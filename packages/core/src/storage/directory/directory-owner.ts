import { RaftServerError } from "@octopii/raft-server";
import type { MemberLayer } from "@octopii/raft-server/internal";
import { getAuthorityFingerprints } from "../../network/certificates/credentials.ts";
import { type NodeConfig, singleNodeCluster } from "../../types/node-options.ts";
import { stateMachineMismatchError } from "../../types/state-machine.ts";

/**
 * Describes the node to its member, which refuses a data directory that belongs to another one.
 * @param stateMachine - The state machine's name, which is empty if it has none. A tool that runs
 *   no state machine omits it.
 */
export function createDirectoryOwner(
  config: NodeConfig,
  stateMachine?: string,
): NonNullable<MemberLayer<never>["owner"]> {
  const { cluster, members, credentials } = config;
  // A store's single node creates a new authority at every start. Comparing it with the recorded
  // one would refuse the node's own directory.
  const isSingleNode = cluster === singleNodeCluster && members.length === 1;
  const authorities =
    credentials === null || isSingleNode ? null : getAuthorityFingerprints(credentials.authorities);
  return {
    authorities: authorities ?? undefined,
    stateMachine,
    check(recorded) {
      if (recorded.cluster !== cluster) return explainSingleNode(config, recorded);
      if (recorded.hasData && stateMachine !== undefined)
        checkStateMachine(config.directory, recorded.stateMachine, stateMachine);
    },
  };
}

/**
 * The member refuses the directory of another cluster, and advises a separate one. If one of the
 * two is a single node, the operator more likely wants that data, so this throws other advice.
 */
function explainSingleNode(
  { id, cluster, directory }: NodeConfig,
  recorded: { readonly cluster: string; readonly nodeId: number },
): void {
  if (cluster !== singleNodeCluster && recorded.cluster !== singleNodeCluster) return;
  const remedy =
    cluster === singleNodeCluster
      ? "A node with only a directory is a single node. To start the member, also set OCTOPII_ID, OCTOPII_CLUSTER, OCTOPII_MEMBERS and OCTOPII_SECRET or OCTOPII_CERTIFICATES."
      : 'It holds the data of a single node, so keep it. To move the data to a cluster, take a backup of the single node, and call restoreNode() on every member with an empty directory; see "Grow from one node to three" in the operations guide.';
  throw new RaftServerError(
    "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH",
    `${directory} belongs to node ${recorded.nodeId} of cluster ${recorded.cluster}, not to node ${id} of cluster ${cluster}. ${remedy}`,
  );
}

function checkStateMachine(directory: string, recorded: string | undefined, name: string): void {
  if (name === recorded) return;
  // A node always records a name, even an empty one. The standalone server records none, and its
  // commands and snapshots lack the headers that a node expects.
  if (recorded === undefined)
    throw new RaftServerError(
      "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH",
      `${directory} was written by startRaftServer(). Start it with that function, or use another directory.`,
    );
  // An application may name its state machine later. The built-in ones have always had names.
  if (recorded === "" && !name.startsWith("octopii.")) return;
  throw stateMachineMismatchError(
    `${directory} holds the data of`,
    recorded || undefined,
    name || undefined,
    "Start the node with that state machine, or use another directory",
  );
}
