/**
 * The Octopii transport over QUIC with mutual TLS, based on quiche.
 *
 * @packageDocumentation
 */

// For custom sockets or engines, for example in a simulation.
export type {
  EngineConnection,
  EngineContext,
  EngineError,
  EngineSettings,
  EngineStats,
  QuicEngine,
  UdpSocket,
  UdpSocketOptions,
  UdpSockets,
} from "./dependencies.js";
export { loadNativeEngine } from "./io/engine.js";
export {
  type QuicTransportConfig,
  type QuicTransportOptions,
  quicTransportDefaults,
} from "./options.js";
export { createQuicTransport, type QuicTransportDependencies } from "./quic-transport.js";
