/**
 * The Octopii transport over TCP with mutual TLS 1.3.
 *
 * @packageDocumentation
 */

export { createTcpTransport } from "./create-tcp-transport.js";
export type { TcpTransportDependencies } from "./dependencies.js";
export {
  type TcpTransportConfig,
  type TcpTransportOptions,
  tcpTransportDefaults,
} from "./options.js";
