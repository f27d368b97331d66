import {
  type CertificateFiles,
  identifyForCluster,
  withCertificateReload,
} from "@octopii/certificates";
import { OptionValidator } from "@octopii/common";
import { createTransport } from "@octopii/core/client";
import type { TransportOptions } from "@octopii/core/internal";
import type { RotatingTransport, TlsCredentials, TlsTransportOptions } from "@octopii/interfaces";
import type { ConfigFile } from "./config-file.ts";
import { selectTransport, type TransportChoice } from "./select-transport.ts";

/** The fields of a configuration that select and tune the transport. */
export interface TransportConfig {
  /** Default: `auto`. */
  readonly transport?: TransportChoice;
  readonly transportOptions?: TransportOptions;
}

/**
 * Dummy credentials for a transport that is created only to validate `transportOptions`. They need
 * not be valid, because a transport parses its credentials on first use.
 */
const placeholders: TlsTransportOptions = {
  credentials: { certificate: "-", privateKey: "-", authorities: "-" },
  identify: () => ({ accepted: false, reason: "not in use" }),
};

/**
 * Reads `transport` and `transportOptions`, and records their problems in `file`.
 * @param transport - The value of `--transport`, which overrides the file.
 */
export async function readTransportConfig(
  file: ConfigFile,
  transport: TransportChoice = selectTransport(file),
): Promise<TransportConfig> {
  const transportOptions = file.get("transportOptions") as TransportOptions | undefined;
  if (transportOptions === undefined) return { transport };
  const { credentials, identify, transport: _, ...allowed } = { ...transportOptions };
  const validator = new OptionValidator().rejectUnknown(
    transportOptions,
    allowed,
    "transportOptions.",
  );
  try {
    validator.throwIfInvalid("transport");
    await createConfiguredTransport({ transport, transportOptions }, placeholders);
  } catch (error) {
    // Invalid options are a RangeError, unlike a missing package.
    if (!(error instanceof RangeError)) throw error;
    const { problems } = (error as RangeError & { details: { problems: string[] } }).details;
    const prefix = validator.isValid ? "transportOptions." : "";
    file.problems.push(...problems.map((problem) => prefix + problem));
  }
  return { transport, transportOptions };
}

/** Creates the configured transport. Its `transportOptions` override `options`. */
function createConfiguredTransport(
  { transport = "auto", transportOptions }: TransportConfig,
  options: TlsTransportOptions,
): Promise<RotatingTransport> {
  return createTransport({ ...options, ...transportOptions, transport });
}

/** The identity with which a command connects or listens. */
export interface ClusterIdentity {
  readonly cluster: string;
  readonly credentials: TlsCredentials;
  /** The paths from which `credentials` were read. They are reloaded when they change. */
  readonly certificates?: CertificateFiles;
}

/** Creates the configured transport, which accepts only peers of the same cluster. */
export async function createClusterTransport(
  config: TransportConfig & ClusterIdentity,
  defaults: Pick<TlsTransportOptions, "idleTimeoutMs"> = {},
): Promise<RotatingTransport> {
  const { cluster, credentials, certificates } = config;
  const identify = identifyForCluster({ cluster });
  const transport = await createConfiguredTransport(config, { ...defaults, credentials, identify });
  return certificates ? withCertificateReload(transport, { certificates, credentials }) : transport;
}
