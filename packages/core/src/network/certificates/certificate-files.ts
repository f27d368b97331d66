import {
  loadDevCertificates,
  loadSecret,
  readCertificateDirectory,
  readCertificateFiles,
} from "@octopii/certificates";
import { getErrorMessage } from "@octopii/common";
import type { FileSystem, TlsCredentials } from "@octopii/interfaces";
import { configurationError } from "../../types/errors.ts";
import type { NodeConfig } from "../../types/node-options.ts";

/**
 * Returns `config` with the credentials that its secret, `certificates` or `dev` gives, if any.
 * @throws {CoreError} `CONFIGURATION_INVALID` if the files cannot be read.
 */
export async function loadCertificates(
  config: NodeConfig,
  fileSystem: FileSystem,
): Promise<NodeConfig> {
  const { certificates, id: nodeId } = config;
  const fail = (cause: unknown): never => {
    throw configurationError([getErrorMessage(cause).replace(/\.$/, "")], cause);
  };
  if (config.dev) {
    const directory = typeof certificates === "string" ? certificates : undefined;
    // Clear `certificates`, or the node would watch the directory for renewals. Development
    // certificates have another layout than that watch expects.
    return {
      ...config,
      certificates: null,
      credentials: await loadDevCertificates(directory).catch(fail),
    };
  }
  if (config.secret !== null || config.secretFile !== null)
    return { ...config, credentials: await issueOwnCredentials(config, fileSystem).catch(fail) };
  if (certificates === null) return config;
  const credentials = await (typeof certificates === "string"
    ? readCertificateDirectory(certificates, { nodeId, fileSystem })
    : readCertificateFiles(certificates, { fileSystem })
  ).catch(fail);
  return { ...config, credentials };
}

async function issueOwnCredentials(
  config: NodeConfig,
  fileSystem: FileSystem,
): Promise<TlsCredentials> {
  const secret = await loadSecret({
    secret: config.secret ?? undefined,
    secretFile: config.secretFile ?? undefined,
    fileSystem,
  });
  if (secret.cluster !== config.cluster)
    throw new Error(
      `the secret is for cluster ${secret.cluster}, not ${config.cluster} (use the secret of this cluster)`,
    );
  return secret.issueNodeCredentials({ nodeId: config.id });
}
