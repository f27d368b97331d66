import type { Clock, Logger, Random, Scheduler, TlsTransportConfig } from "@octopii/interfaces";
import type { TrustStore } from "./trust-store.ts";

/** The configuration and dependencies of one transport, shared by all of its connections. */
export interface TransportContext<Config extends TlsTransportConfig = TlsTransportConfig> {
  /** The underlying network protocol, for error messages. */
  readonly network: "UDP" | "TCP";
  readonly config: Config;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  trust: TrustStore;
}
