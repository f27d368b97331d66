import {
  checkValidity,
  loadDevCertificates,
  loadSecret,
  readCertificate,
  readCertificateDirectory,
  readCertificateFiles,
} from "@octopii/certificates";
import { getErrorMessage } from "@octopii/common";
import type { FileSystem, Timer, TlsCredentials } from "@octopii/interfaces";
import type { BaseDependencies } from "../../types/base-dependencies.js";
import { configurationError } from "../../types/errors.js";
import type { NodeConfig } from "../../types/node-options.js";

/** Warns in time without flooding the log. Short-lived certificates are checked more often. */
const maxExpiryIntervalMs = 12 * 60 * 60 * 1000;
const minExpiryIntervalMs = 10_000;
const checksPerLifetime = 16;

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

/** Checks a certificate now and then periodically, and warns before and after it expires. */
export function watchExpiry(
  certificate: string,
  { clock, scheduler, logger }: BaseDependencies,
): Timer {
  const info = readCertificate(certificate);
  const shareMs = (info.notAfterMs - info.notBeforeMs) / checksPerLifetime;
  const intervalMs = Math.min(maxExpiryIntervalMs, Math.max(minExpiryIntervalMs, shareMs));
  let timer: Timer;
  const check = (): void => {
    const { state, message, remainingMs } = checkValidity(info, { clock });
    if (state !== "valid")
      logger.warn(
        { state, remainingMs },
        `${message.replace(/\.$/, "")}. Run "octopii certs rotate".`,
      );
    timer = scheduler.setTimer(intervalMs, check);
  };
  check();
  return { cancel: () => timer.cancel() };
}
