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
} from "./duplex-transport.ts";
export type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
  InvalidOption,
  Outcome,
} from "./errors.ts";
export type {
  File,
  FileAttributes,
  FileLock,
  FileStats,
  FileSystem,
  OpenOptions,
} from "./file-system.ts";
export type { Access, AsSchema, Handlers, InputOf, OutputOf, ReturnOf } from "./handlers.ts";
export type { NodeId } from "./node-id.ts";
export type { Counter, Gauge, Histogram, Logger, MetricLabels, Metrics } from "./observability.ts";
export type { OptionTable, Rule, Rules } from "./option-rules.ts";
export type { Random } from "./random.ts";
export type { SchemaIssue, StandardSchema } from "./standard-schema.ts";
export type { Clock, Scheduler, Timer } from "./time.ts";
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
} from "./transport.ts";
export type {
  ResolvedHost,
  ResolveHost,
  TlsTransportConfig,
  TlsTransportOptions,
  TransportDependencies,
} from "./transport-options.ts";
export type { BatchOperation, IndexRange, Payload, WriteAheadLog } from "./write-ahead-log.ts";
