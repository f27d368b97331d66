import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { createSlowLink, receiveMessage, slowLinks } from "@octopii/test-helpers/slow-link";
import { describe, it } from "vitest";
import type { PeerSettings } from "./slow-link-peer.ts";

const cluster = "slow";
const peer = new URL("./slow-link-peer.ts", import.meta.url);

async function issueCredentials() {
  const authority = await createAuthority({ cluster });
  const trust = <Issued>(issued: Issued) => ({ ...issued, authorities: authority.certificate });
  const nodes = await Promise.all(
    [1, 2, 3].map((nodeId) =>
      issueNodeCertificate(authority, { cluster, nodeId, name: `node-${nodeId}` }),
    ),
  );
  const client = await issueClientCertificate(authority, { cluster, name: "client" });
  return { servers: nodes.map(trust), clients: [trust(client)] };
}

describe.concurrent.each(Object.entries(slowLinks))("a link of %s", (name, shape) => {
  it.for(["TCP", "QUIC"] as const)(
    "serves the clients of RPC, the lane and core on %s, with default options",
    { timeout: 300_000 },
    async (protocol, context) => {
      const directory = await mkdtemp(join(tmpdir(), "octopii-slow-link-"));
      context.onTestFinished(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
      const { near, far } = await createSlowLink(shape, context);
      const credentials = await issueCredentials();
      const transport = protocol === "TCP" ? "tcp" : "quic";
      const run = <Response>(role: PeerSettings["role"]): Promise<Response> => {
        const child = (role === "servers" ? far : near).fork(peer);
        const shared = { cluster, transport, host: far.host, directory } as const;
        child.send({ ...shared, role, credentials: credentials[role] } satisfies PeerSettings);
        return receiveMessage(child);
      };
      await run("servers");
      const results = await run<Record<string, number | string>>("clients");
      console.log(`${name}, ${protocol}, in milliseconds:`, results);
      const failures = Object.entries(results).filter(([, result]) => typeof result === "string");
      context.expect(failures).toEqual([]);
    },
  );
});
