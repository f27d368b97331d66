/** The real cluster that the tests of all packages share: loopback, TLS and files on disk. */
import { type ChildProcess, type ForkOptions, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "../../../packages/certificates/src/index.ts";
import type { TlsCredentials } from "../../../packages/interfaces/src/index.ts";
import { reservePorts } from "./reserve-ports.ts";

/**
 * Prepares the ports, certificates and directories of the nodes 1 to `size`, and starts no node.
 * Call it inside a test. When the test ends, the nodes are stopped and their files are deleted.
 */
export async function createRealCluster({ size = 3, cluster = "test" } = {}) {
  // The space and the non-ASCII letter expose code that mishandles such paths.
  const root = await mkdtemp(join(tmpdir(), "octopii clüster-"));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const addresses = (await reservePorts(size)).map((port) => `127.0.0.1:${port}`);
  const members = addresses.map((address, at) => ({ id: at + 1, address }));
  const authority = await createAuthority({ cluster });
  const trust = ({
    certificate,
    privateKey,
  }: {
    certificate: string;
    privateKey: string;
  }): TlsCredentials => ({ certificate, privateKey, authorities: authority.certificate });
  const issueNode = async (nodeId: number, validityDays = 90) =>
    trust(
      await issueNodeCertificate(authority, { cluster, nodeId, name: `n${nodeId}`, validityDays }),
    );
  // TCP is the default, because the QUIC binary may be missing.
  const getOptions = async (id: number) => ({
    id,
    cluster,
    members,
    directory: join(root, `n${id}`),
    credentials: await issueNode(id),
    transport: "tcp" as const,
  });
  type Options = Awaited<ReturnType<typeof getOptions>>;
  return {
    root,
    getOptions,
    addresses,
    members,
    authority,
    issueNode,
    issueClient: async (options: { role?: "admin" } = {}) =>
      trust(await issueClientCertificate(authority, { cluster, name: "client", ...options })),
    /** Starts every member in this process. `create` returns a core node or a store node. */
    async start<N extends { start(): Promise<void>; close(): Promise<void> }>(
      create: (options: Options) => N,
    ): Promise<N[]> {
      const nodes = await Promise.all(members.map(({ id }) => getOptions(id).then(create)));
      onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
      await Promise.all(nodes.map((node) => node.start()));
      return nodes;
    },
    /** Runs a TypeScript file in a new process. Its argument is the node's options, as JSON. */
    async fork(script: URL, id: number, changes: object = {}, forkOptions: ForkOptions = {}) {
      const argument = JSON.stringify({ ...(await getOptions(id)), ...changes });
      const child = fork(script, [argument], {
        // Vitest's flags would load the sources of other packages, which start far more slowly.
        execArgv: [],
        stdio: "ignore",
        ...forkOptions,
      });
      onTestFinished(() => kill(child));
      return child;
    },
  };
}

/** Kills a process if it still runs, and waits for its exit. */
export async function kill(child: ChildProcess): Promise<void> {
  if (child.kill("SIGKILL")) await once(child, "exit");
}
