import type { Clock, Logger, Random, Scheduler, TlsTransportOptions } from "@octopii/interfaces";

/**
 * The error codes that both transports have, without the `OCTOPII_QUIC_` or `OCTOPII_TCP_` prefix.
 */
type SharedErrorCode =
  | "INVALID_CREDENTIALS"
  | "INVALID_ADDRESS"
  | "UNRESOLVED_ADDRESS"
  | "ADDRESS_IN_USE"
  | "ADDRESS_UNUSABLE"
  | "CONNECT_TIMEOUT"
  | "PEER_REJECTED"
  | "CONNECTION_CLOSED"
  | "TRANSPORT_CLOSED"
  | "STREAM_LIMIT"
  | "STREAM_CLOSED"
  | "BUFFER_FULL";

/** Structured data attached to an error. */
export type ErrorDetails = Readonly<Record<string, unknown>>;

/** Creates an error of the transport's own class, adding the transport's prefix to `code`. */
export type CreateError = (
  code: SharedErrorCode,
  message: string,
  options?: { readonly cause?: unknown; readonly details?: ErrorDetails },
) => Error;

/** {@link TlsTransportOptions} with the defaults applied. */
export type SharedConfig = Required<Omit<TlsTransportOptions, "insecureKeyLogFile">> & {
  readonly insecureKeyLogFile: string | null;
};

/** The configuration and dependencies of one transport, shared by all of its connections. */
export interface TransportContext<Config extends SharedConfig = SharedConfig> {
  /** The underlying network protocol, for error messages. */
  readonly network: "UDP" | "TCP";
  readonly createError: CreateError;
  readonly config: Config;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
}
