import {
  checkValidity,
  readCertificateDirectory,
  readCertificateFiles,
} from "@octopii/certificates";
import { getErrorMessage, sleep } from "@octopii/common";
import type {
  Clock,
  FileSystem,
  Logger,
  Scheduler,
  Timer,
  TlsCredentials,
} from "@octopii/interfaces";
import { configurationError } from "../../types/errors.js";
import type { NodeConfig } from "../../types/node-options.js";

/** Polling, unlike a file watch, follows the symbolic link that the kubelet swaps. */
const reloadIntervalMs = 2_000;
/** Certificates are valid for days at least, so this warns in time without flooding the log. */
const expiryIntervalMs = 12 * 60 * 60 * 1000;

/** The dependencies of the functions that watch a node's certificate. */
export interface WatchDependencies {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly fileSystem: FileSystem;
  readonly logger: Logger;
}

/**
 * Returns `config` with the credentials that its `certificates` option names, if it has one.
 * @throws {CoreError} `CONFIGURATION_INVALID` if the files cannot be read.
 */
export async function loadCertificates(
  config: NodeConfig,
  fileSystem: FileSystem,
): Promise<NodeConfig> {
  const { certificates, id: nodeId } = config;
  if (certificates === null) return config;
  const credentials = await (typeof certificates === "string"
    ? readCertificateDirectory(certificates, { nodeId, fileSystem })
    : readCertificateFiles(certificates, { fileSystem })
  ).catch((cause: unknown) => {
    throw configurationError([getErrorMessage(cause).replace(/\.$/, "")], cause);
  });
  return { ...config, credentials };
}

/**
 * Polls the certificate files, and calls `replace` when they change. A failure is retried, because
 * only one file of a pair may have been replaced so far. Each cause is logged once.
 * @param config - The result of {@link loadCertificates}.
 */
export async function reloadCertificates(
  config: NodeConfig,
  { scheduler, fileSystem, logger }: WatchDependencies,
  replace: (credentials: TlsCredentials) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const { certificates } = config;
  let current = JSON.stringify(config.credentials);
  let lastError: string | null = null;
  for (;;) {
    await sleep(scheduler, reloadIntervalMs, signal);
    if (signal.aborted) return;
    try {
      const { credentials } = await loadCertificates(config, fileSystem);
      if (credentials !== null && !signal.aborted && JSON.stringify(credentials) !== current) {
        await replace(credentials);
        current = JSON.stringify(credentials);
        logger.info({ certificates }, "Loaded new certificate");
      }
      lastError = null;
    } catch (cause) {
      const error = getErrorMessage(cause);
      if (error !== lastError && !signal.aborted)
        logger.warn(
          { certificates, error },
          "Failed to load new certificate; keeping the old one and retrying",
        );
      lastError = error;
    }
  }
}

/** Checks a certificate now and then periodically, and warns before and after it expires. */
export function watchExpiry(
  certificate: string,
  { clock, scheduler, logger }: Omit<WatchDependencies, "fileSystem">,
): Timer {
  let timer: Timer;
  const check = (): void => {
    const { state, message, remainingMs } = checkValidity(certificate, { clock });
    if (state !== "valid")
      logger.warn(
        { state, remainingMs },
        `${message.replace(/\.$/, "")}. Run "octopii certs rotate".`,
      );
    timer = scheduler.setTimer(expiryIntervalMs, check);
  };
  check();
  return { cancel: () => timer.cancel() };
}
