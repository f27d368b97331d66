/** Runs a three-node cluster in this process over WebSockets. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import { createNode, isCoreError, keyValueClient, keyValueStore } from "@octopii/core";
import webSocket from "./web-socket.ts";

const cluster = "demo";
const basePort = Number(process.env.BASE_PORT ?? 7500);
const members = [1, 2, 3].map((id) => ({ id, address: `127.0.0.1:${basePort + id}` }));
const directory = mkdtempSync(join(tmpdir(), "octopii-custom-transport-"));

const authority = await createAuthority({ cluster });
const nodes = await Promise.all(
  members.map(async ({ id }) => {
    const issued = await issueNodeCertificate(authority, {
      cluster,
      nodeId: id,
      name: `node-${id}`,
    });
    const credentials = { ...issued, authorities: authority.certificate };
    return createNode(
      {
        cluster,
        id,
        directory: join(directory, `${id}`),
        members,
        credentials,
        transport: webSocket,
      },
      { stateMachine: keyValueStore() },
    );
  }),
);
await Promise.all(nodes.map((node) => node.start()));

// A write may have to wait for an election. The default timeout is 10 s.
const options = { timeoutMs: 45_000 };
const write = async (key: string, value: string, through: (typeof nodes)[number]) => {
  for (;;) {
    try {
      return await keyValueClient(through).put(key, new TextEncoder().encode(value), options);
    } catch (error) {
      // After an unknown outcome, putting the same value again is harmless.
      if (!isCoreError(error) || error.outcome !== "unknown") throw error;
    }
  }
};
const read = async (key: string, through: (typeof nodes)[number]) => {
  const value = await keyValueClient(through).get(key);
  return value === null ? "" : new TextDecoder().decode(value);
};
const [first] = nodes as [(typeof nodes)[number]];
await write("colour", "green", first);
for (const node of nodes) console.log(`node ${node.id} reads: ${await read("colour", node)}`);

// Stop the leader. The other two nodes elect a new one.
const leader = nodes.find((node) => node.status().role === "leader") ?? first;
await leader.close();
const [survivor] = nodes.filter((node) => node !== leader) as [(typeof nodes)[number]];
await write("colour", "blue", survivor);
console.log(
  `without node ${leader.id}, node ${survivor.id} reads: ${await read("colour", survivor)}`,
);

await Promise.all(nodes.map((node) => node.close()));
rmSync(directory, { recursive: true, force: true });
