import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { createNode, type Node, type StateMachine } from "@octopii/core";

const cluster = "bank";
// The first command also waits for the bootstrap and an election. The default timeout is 10 s.
const requestTimeoutMs = 45_000;

/** Starts three nodes in this process, connected by QUIC, with their data under `directory`. */
export async function startCluster(
  directory: string,
  basePort: number,
  makeStateMachine: (id: number) => StateMachine,
): Promise<Node[]> {
  const authority = await createAuthority({ cluster });
  const members = [1, 2, 3].map((id) => ({ id, address: `127.0.0.1:${basePort + id}` }));
  const nodes: Node[] = [];
  for (const { id } of members) {
    const issued = await issueNodeCertificate(authority, {
      cluster,
      nodeId: id,
      name: `node-${id}`,
    });
    const credentials = { ...issued, authorities: authority.certificate };
    nodes.push(
      createNode(
        { cluster, id, directory: `${directory}/${id}`, members, credentials, requestTimeoutMs },
        { stateMachine: makeStateMachine(id) },
      ),
    );
  }
  await Promise.all(nodes.map((node) => node.start()));
  return nodes;
}
