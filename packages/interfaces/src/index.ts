/**
 * The interfaces that several Octopii packages share. Types only: this package has no runtime code.
 *
 * @packageDocumentation
 */
export type {
  DuplexListener,
  DuplexListenOptions,
  DuplexTransport,
  NodeDuplex,
} from "./duplex-transport.js";
export type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
  InvalidOption,
  Outcome,
} from "./errors.js";
export type {
  File,
  FileAttributes,
  FileLock,
  FileStats,
  FileSystem,
  OpenOptions,
} from "./file-system.js";
export type { Access, AsSchema, Handlers, InputOf, OutputOf, ReturnOf } from "./handlers.js";
export type { NodeId } from "./node-id.js";
export type { Counter, Gauge, Histogram, Logger, MetricLabels, Metrics } from "./observability.js";
export type { OptionTable, Rule, Rules } from "./option-rules.js";
export type { Random } from "./random.js";
export type { SchemaIssue, StandardSchema } from "./standard-schema.js";
export type { Clock, Scheduler, Timer } from "./time.js";
export type {
  ClientRole,
  Connection,
  ConnectionClose,
  ConnectionStats,
  ConnectOptions,
  Identification,
  Identify,
  IdentityRejection,
  Listener,
  ListenOptions,
  OpenStreamOptions,
  PeerIdentity,
  RotatingTransport,
  Stream,
  StreamClose,
  TlsCredentials,
  Transport,
  TransportError,
  TransportErrorCode,
} from "./transport.js";
export type {
  ResolvedHost,
  ResolveHost,
  TlsTransportConfig,
  TlsTransportOptions,
  TransportDependencies,
} from "./transport-options.js";
export type { BatchOperation, IndexRange, Payload, WriteAheadLog } from "./write-ahead-log.js";
