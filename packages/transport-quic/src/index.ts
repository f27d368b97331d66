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
} from "./dependencies.ts";
// For custom sockets or engines, for example in a simulation.
export { loadNativeEngine } from "./io/engine.ts";
export { type QuicTransportOptions, quicTransportDefaults } from "./options.ts";
export { createQuicTransport } from "./quic-transport.ts";
