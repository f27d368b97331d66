import { adoptAuthorities } from "@octopii/raft-server/internal";
import { loadCertificates } from "../../network/certificates/certificate-files.ts";
import { resolveNodeOptions } from "../../options/resolve-options.ts";
import { configurationError } from "../../types/errors.ts";
import type { NodeOptions } from "../../types/node-options.ts";
import { createDirectoryOwner } from "./directory-owner.ts";
import { readStorageDependencies, type StorageDependencies } from "./recover-cluster.ts";

/**
 * Makes a stopped node's data directory accept the secret or the certificate authorities in
 * `options`, in place of lost ones. Stop all nodes, call it once for each, and start them. The log,
 * the snapshots and the membership stay as they are. Repeating the call is harmless.
 *
 * Call it from a one-off script. Before every start, it would defeat the check that refuses the
 * directory of another cluster with the same name.
 * @param options - The node's options, with the new secret or certificates.
 * @throws {CoreError} `CONFIGURATION_INVALID`, also if the options have neither.
 * @throws {RaftServerError} `DATA_DIRECTORY_MISMATCH` if the directory is empty or another node's,
 *   or `DIRECTORY_UNUSABLE` if the node is running or the directory cannot be written.
 */
export async function adoptSecret(
  options: Partial<NodeOptions>,
  provided: StorageDependencies = {},
): Promise<void> {
  const { fileSystem } = readStorageDependencies("adoptSecret()", provided);
  const config = resolveNodeOptions(options as NodeOptions, null);
  const { authorities } = createDirectoryOwner(await loadCertificates(config, fileSystem));
  if (authorities === undefined)
    throw configurationError([
      "there is no secret to adopt (set secret, secretFile or certificates to the new one)",
    ]);
  await adoptAuthorities(config, authorities, fileSystem);
}
