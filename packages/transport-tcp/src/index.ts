/**
 * The Octopii transport over TCP with mutual TLS 1.3.
 *
 * @packageDocumentation
 */
// For custom sockets, for example in a simulation.
export type {
  TcpTransportDependencies,
  TlsContext,
  TlsDial,
  TlsFailure,
  TlsListen,
  TlsServer,
  TlsSettings,
  TlsSocket,
  TlsSockets,
} from "./dependencies.js";
export {
  type TcpTransportConfig,
  type TcpTransportOptions,
  tcpTransportDefaults,
} from "./options.js";
export { createTcpTransport } from "./tcp-transport.js";
