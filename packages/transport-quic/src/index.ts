/**
 * The Octopii transport over QUIC with mutual TLS, based on quiche.
 *
 * @packageDocumentation
 */

export type {
  EngineConnection,
  EngineContext,
  EngineError,
  EngineStats,
  QuicEngine,
} from "./dependencies.js";
// For custom sockets or engines, for example in a simulation.
export { loadNativeEngine } from "./io/engine.js";
export { type QuicTransportOptions, quicTransportDefaults } from "./options.js";
export { createQuicTransport } from "./quic-transport.js";
