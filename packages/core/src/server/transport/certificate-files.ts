import { readCertificateDirectory, readCertificateFiles } from "@octopii/certificates";
import { getErrorMessage } from "@octopii/common";
import type { FileSystem, Logger, TlsCredentials } from "@octopii/interfaces";
import type { Task } from "../../runtime/task.js";
import type { TaskGroup } from "../../runtime/task-group.js";
import { configurationError } from "../../types/errors.js";
import type { NodeConfig } from "../../types/node-options.js";

/** Polling, unlike a file watch, follows the symbolic link that the kubelet swaps. */
const intervalMs = 2_000;

/** What {@link reloadCertificates} needs from its node. */
export interface ReloadDependencies {
  readonly fileSystem: FileSystem;
  readonly logger: Logger;
  readonly tasks: TaskGroup;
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
export function reloadCertificates(
  config: NodeConfig,
  { fileSystem, logger, tasks }: ReloadDependencies,
  replace: (credentials: TlsCredentials) => Promise<void>,
): Task<never> {
  const { certificates } = config;
  let current = JSON.stringify(config.credentials);
  let lastError: string | null = null;
  const poll = async (signal: AbortSignal): Promise<void> => {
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
  };
  return tasks.spawn(
    async ({ sleep, signal }) => {
      for (;;) {
        await sleep(intervalMs);
        await poll(signal);
      }
    },
    { name: "certificate reload", onClose: "cancel" },
  );
}
