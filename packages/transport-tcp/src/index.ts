/**
 * The Octopii transport over TCP with mutual TLS 1.3.
 *
 * @packageDocumentation
 */

export { createTcpTransport } from "./create-tcp-transport.ts";
export { type TcpTransportOptions, tcpTransportDefaults } from "./options.ts";
