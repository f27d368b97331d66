/**
 * The Octopii transport over TCP with mutual TLS 1.3.
 *
 * @packageDocumentation
 */

export { createTcpTransport } from "./create-tcp-transport.js";
export { type TcpTransportOptions, tcpTransportDefaults } from "./options.js";
