import { CliError } from "../errors.js";
import { readIfExists, writeFileAtomic } from "../files.js";

/**
 * The contents of `cluster.json`, which let the next run restart the same cluster at the same
 * addresses.
 */
export interface Manifest {
  readonly format: 1;
  readonly cluster: string;
  readonly nodes: readonly { readonly id: number; readonly port: number }[];
}

const formatVersion = 1;

/**
 * @returns Null if the manifest does not exist.
 * @throws `OCTOPII_CLI_INVALID_INPUT` if it is corrupt or has an unsupported format.
 */
export function readManifest(path: string): Manifest | null {
  const text = readIfExists(path);
  if (text === null) return null;
  const manifest = parse(text);
  if (manifest === null) {
    throw new CliError(
      "OCTOPII_CLI_INVALID_INPUT",
      `${path} is corrupt. Remove its directory to start over, or choose another directory.`,
    );
  }
  if (manifest.format !== formatVersion) {
    const message = `${path} has format ${String(manifest.format)}, but this release supports format ${formatVersion}. Use the release that wrote it, or choose another directory.`;
    throw new CliError("OCTOPII_CLI_INVALID_INPUT", message);
  }
  return manifest;
}

export function writeManifest(path: string, manifest: Manifest): void {
  writeFileAtomic(path, `${JSON.stringify(manifest, null, 2)}\n`, 0o644);
}

function parse(text: string): Manifest | null {
  let value: Partial<Manifest> | null;
  try {
    value = JSON.parse(text) as Partial<Manifest> | null;
  } catch {
    return null;
  }
  if (typeof value !== "object" || value === null || typeof value.format !== "number") return null;
  if (value.format !== formatVersion) return value as Manifest;
  const { cluster, nodes } = value;
  const isPort = (port: unknown): boolean =>
    Number.isSafeInteger(port) && (port as number) > 0 && (port as number) <= 65_535;
  const good =
    typeof cluster === "string" &&
    Array.isArray(nodes) &&
    nodes.every((node, i) => node?.id === i + 1 && isPort(node.port));
  return good ? (value as Manifest) : null;
}
