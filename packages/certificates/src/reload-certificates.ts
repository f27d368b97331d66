import {
  aFunction,
  anObject,
  anything,
  checkArgument,
  checkOptions,
  getErrorMessage,
  sleep,
  withMethods,
} from "@octopii/common";
import type {
  Logger,
  RotatingTransport,
  Scheduler,
  Timer,
  TlsCredentials,
} from "@octopii/interfaces";
import { backgroundScheduler, createDefaultLogger, nodeFileSystem } from "@octopii/system";
import {
  type CertificateFiles,
  optionRules,
  type ReadCertificatesOptions,
  readCertificateDirectory,
  readCertificateFiles,
  selectCertificateFiles,
} from "./certificate-directory.ts";

/** Options of {@link watchCertificates} and {@link withCertificateReload}. */
export interface ReloadOptions extends ReadCertificatesOptions {
  /** A directory for {@link readCertificateDirectory}, or the paths of the three files. */
  readonly certificates: string | CertificateFiles;
  /** The credentials in use, which were read from those files. */
  readonly credentials: TlsCredentials;
  /** Default: the system's timers, which here do not keep the process alive. */
  readonly scheduler?: Scheduler;
  /** Receives each reload, and each cause of a failure once. Default: failures go to stderr. */
  readonly logger?: Logger;
}

/**
 * Kubernetes updates a mounted secret by swapping a symbolic link, which a watch on the file does
 * not follow. The files are therefore polled.
 */
const reloadIntervalMs = 2_000;

const reloadRules = {
  ...optionRules,
  certificates: anything,
  credentials: anObject,
  scheduler: withMethods("a scheduler", "setTimer"),
  logger: withMethods("a logger", "info", "warn"),
};

/**
 * Checks certificate files every two seconds until it is cancelled, and calls `replace` when they
 * have changed. A failure is retried, because a pair of files may be only half replaced.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if an option is invalid.
 */
export function watchCertificates(
  replace: (credentials: TlsCredentials) => Promise<void>,
  options: ReloadOptions,
): Timer {
  checkArgument("watchCertificates()", "replace", replace, aFunction);
  checkOptions("watchCertificates()", options, reloadRules);
  checkArgument("watchCertificates()", "options.credentials", options?.credentials, anObject);
  const stop = new AbortController();
  void poll(replace, options, stop.signal);
  return { cancel: () => stop.abort() };
}

/**
 * Returns a transport that loads renewed certificate files until it is closed. Use it in place of
 * `transport`. Invalid files leave the old credentials in use.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if an option is invalid.
 */
export function withCertificateReload(
  transport: RotatingTransport,
  options: ReloadOptions,
): RotatingTransport & AsyncDisposable {
  const aTransport = withMethods("a rotating transport", "replaceCredentials");
  checkArgument("withCertificateReload()", "transport", transport, aTransport);
  const replaceCredentials = transport.replaceCredentials.bind(transport);
  const watch = watchCertificates(replaceCredentials, options);
  const close = (): Promise<void> => {
    watch.cancel();
    return transport.close();
  };
  return {
    listen: transport.listen.bind(transport),
    connect: transport.connect.bind(transport),
    ...(transport.resolve && { resolve: transport.resolve.bind(transport) }),
    ...(transport.tcp && { tcp: transport.tcp }),
    replaceCredentials,
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** Returns a value that changes with the files, at a fraction of the cost of reading them. */
async function readVersion(options: ReloadOptions): Promise<string> {
  const { certificates, nodeId, fileSystem = nodeFileSystem } = options;
  const files =
    typeof certificates === "string"
      ? selectCertificateFiles(certificates, await fileSystem.readDirectory(certificates), nodeId)
      : certificates;
  const stats = await Promise.all(Object.values(files).map((path) => fileSystem.stat(path)));
  return stats.map(({ version }) => version).join();
}

async function poll(
  replace: (credentials: TlsCredentials) => Promise<void>,
  options: ReloadOptions,
  signal: AbortSignal,
): Promise<void> {
  const {
    certificates,
    credentials,
    scheduler,
    logger = createDefaultLogger(),
    ...readOptions
  } = options;
  let current = credentials;
  let lastError: string | null = null;
  // The results of `readVersion` before the last two reads. Timestamps are coarse, so a file that
  // changes again just after a read can keep its version, and that change would never be loaded. A
  // version is therefore skipped only after it has been read twice.
  let versions: (string | null)[] = [null];
  for (;;) {
    await sleep(scheduler ?? backgroundScheduler, reloadIntervalMs, signal);
    if (signal.aborted) return;
    const version = await readVersion(options).catch(() => null);
    if (version !== null && lastError === null && versions.every((one) => one === version))
      continue;
    versions = [version, versions[0] ?? null];
    try {
      const next = await (typeof certificates === "string"
        ? readCertificateDirectory(certificates, readOptions)
        : readCertificateFiles(certificates, readOptions));
      if (!signal.aborted && JSON.stringify(next) !== JSON.stringify(current)) {
        await replace(next);
        current = next;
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
