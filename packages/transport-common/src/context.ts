import type { Clock, Logger, Random, Scheduler, TlsTransportOptions } from "@octopii/interfaces";

/** {@link TlsTransportOptions} with the defaults applied. */
export type SharedConfig = Required<Omit<TlsTransportOptions, "insecureKeyLogFile">> & {
  readonly insecureKeyLogFile: string | null;
};

/** The configuration and dependencies of one transport, shared by all of its connections. */
export interface TransportContext<Config extends SharedConfig = SharedConfig> {
  /** The underlying network protocol, for error messages. */
  readonly network: "UDP" | "TCP";
  readonly config: Config;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
}
