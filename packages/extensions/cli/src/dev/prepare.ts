import { existsSync } from "node:fs";
import { dirname, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { integer, objectOrEmpty } from "@octopii/common";
import type { Member } from "@octopii/core";
import { readObject } from "../config/config-file.ts";
import { inputError } from "../errors.ts";
import { readIfExists, writeFileAtomic } from "../files/files.ts";
import { prepareCertificates } from "./certificates.ts";
import type { Layout } from "./layout.ts";
import { findFreePorts, isFree, portsFrom } from "./ports.ts";

/**
 * The requested shape of a development cluster. Omitted fields keep their stored value or get a
 * default.
 */
export interface ClusterRequest {
  readonly cluster: string;
  readonly nodes?: number | undefined;
  /**
   * The first of the nodes' consecutive ports. `auto` finds free ports, even if others are stored.
   */
  readonly basePort?: number | "auto" | undefined;
}

const defaultNodeCount = 3;
/** Loopback loses no packets, so a member that takes longer to connect is down or overloaded. */
const connectTimeoutMs = 500;

/**
 * Writes the certificates, configurations and manifest that the nodes need to start. Validates the
 * request before writing anything.
 */
export async function prepareCluster(
  layout: Layout,
  request: ClusterRequest,
): Promise<readonly Member[]> {
  const found = readManifest(layout.manifest);
  checkSameCluster(layout, found, request);
  const { cluster } = request;
  const count = found?.nodes.length ?? request.nodes ?? defaultNodeCount;
  const ids = Array.from({ length: count }, (_, i) => i + 1);
  const nodeUpdates = ids.map((id) => openConfig(layout.node(id).config));
  const updateClient = openConfig(layout.client.config);
  const ports = await choosePorts(found, count, request.basePort);
  const members = ports.map((port, i): Member => ({ id: i + 1, address: `127.0.0.1:${port}` }));
  await prepareCertificates(layout, cluster, ids, found === null);
  for (const [i, update] of nodeUpdates.entries()) {
    const id = i + 1;
    const paths = layout.node(id);
    const directory = relative(dirname(paths.config), paths.data);
    update({
      cluster,
      id,
      directory,
      members,
      ...getCredentialFields(paths, layout),
    });
  }
  const addresses = members.map(({ address }) => address);
  updateClient(
    { cluster, addresses, ...getCredentialFields(layout.client, layout) },
    { connectTimeoutMs },
  );
  const nodes = ports.map((port, i) => ({ id: i + 1, port }));
  const manifest: Manifest = { format: formatVersion, cluster, nodes };
  // Written last, so that an existing manifest implies that all other files exist.
  writeJson(layout.manifest, manifest);
  return members;
}

/**
 * Reads a configuration that `octopii dev` generates and the user may edit.
 * @returns A function that sets the `managed` fields, preserves the user's, and adds `initial` to a
 *   new file. It does not write a file that is already correct.
 * @throws `OCTOPII_CLI_INVALID_INPUT` if the file exists but cannot be parsed. It is not
 *   overwritten, because it may contain the user's edits.
 */
function openConfig(path: string): (managed: object, initial?: object) => void {
  const remedy = "Fix the file, or remove it to have it regenerated";
  const found = existsSync(path)
    ? readObject(path, { unreadable: remedy, malformed: remedy })
    : null;
  return (managed, initial) => {
    const fields = { ...(found ?? initial), ...managed };
    if (!isDeepStrictEqual(fields, found)) writeJson(path, fields);
  };
}

function writeJson(path: string, value: object): void {
  writeFileAtomic(path, `${JSON.stringify(value, null, 2)}\n`, 0o644);
}

function checkSameCluster(
  { directory }: Layout,
  found: Manifest | null,
  request: ClusterRequest,
): void {
  if (found === null) return;
  const { cluster, nodes } = found;
  if (cluster !== request.cluster) {
    throw inputError(
      `${directory} contains the cluster "${cluster}", not "${request.cluster}". Choose another directory.`,
    );
  }
  if (request.nodes !== undefined && request.nodes !== nodes.length) {
    throw inputError(
      `${directory} contains a ${nodes.length}-node cluster, and its size cannot be changed. Omit --nodes, choose another --directory, or remove the directory to start over.`,
    );
  }
}

async function choosePorts(
  found: Manifest | null,
  count: number,
  basePort: ClusterRequest["basePort"],
): Promise<number[]> {
  if (basePort === "auto" || (found === null && basePort === undefined))
    return findFreePorts(count);
  const ports =
    basePort === undefined
      ? (found?.nodes ?? []).map(({ port }) => port)
      : portsFrom(basePort, count);
  for (const [i, port] of ports.entries()) {
    if (await isFree(port)) continue;
    const message = `The address of node ${i + 1}, 127.0.0.1:${port}, is in use. Stop the program that uses it, or pass --base-port auto.`;
    throw inputError(message, { details: { port } });
  }
  return ports;
}

/** Returns the certificate fields of a configuration, as paths relative to its file. */
function getCredentialFields(own: Layout["client"], { authority }: Layout): Record<string, string> {
  const base = dirname(own.config);
  return {
    certificate: relative(base, own.certificate),
    privateKey: relative(base, own.privateKey),
    authorities: relative(base, authority.certificate),
  };
}

/**
 * The contents of `cluster.json`, which let the next run restart the same cluster at the same
 * addresses.
 */
interface Manifest {
  readonly format: 1;
  readonly cluster: string;
  readonly nodes: readonly { readonly id: number; readonly port: number }[];
}

const formatVersion = 1;

/**
 * @returns Null if the manifest does not exist.
 * @throws `OCTOPII_CLI_INVALID_INPUT` if it is corrupt or has an unsupported format.
 */
function readManifest(path: string): Manifest | null {
  const text = readIfExists(path);
  if (text === null) return null;
  const { format, cluster, nodes } = parseManifest(text);
  if (typeof format === "number" && format !== formatVersion)
    throw inputError(
      `${path} has format ${format}, but this release supports format ${formatVersion}. Use the release that wrote it, or choose another directory.`,
    );
  const hasNodes =
    Array.isArray(nodes) &&
    nodes.every((node, i) => node?.id === i + 1 && integer(1, 65_535).accepts(node.port));
  if (format === formatVersion && typeof cluster === "string" && hasNodes)
    return { format, cluster, nodes };
  throw inputError(
    `${path} is corrupt. Remove its directory to start over, or choose another directory.`,
  );
}

function parseManifest(text: string): Readonly<Record<string, unknown>> {
  try {
    return objectOrEmpty(JSON.parse(text));
  } catch {
    return {};
  }
}
