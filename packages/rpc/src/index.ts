/**
 * RPC over any Octopii transport, with deadlines, cancellation, one-way messages, gRPC status codes
 * and bounded resource use.
 *
 * @packageDocumentation
 */
export type {
  Connection,
  Logger,
  Metrics,
  PeerIdentity,
  TlsCredentials,
  Transport,
} from "@octopii/interfaces";
export { createChannel } from "./channel/channel.js";
export type { ChannelPolicy, FailedAttempt, Failure } from "./channel/policy.js";
export type {
  Channel,
  ChannelCallOptions,
  ChannelDependencies,
  ChannelOptions,
} from "./channel/types.js";
export {
  type CborCodec,
  type CborCodecOptions,
  type CborStructures,
  cborCodec,
} from "./codecs/cbor-codec.js";
export { bytesCodec, type Codec, textCodec, voidCodec } from "./codecs/codec.js";
export type {
  CallOptions,
  CallTarget,
  CloseOptions,
  NotifyOptions,
  RpcClient,
} from "./connection/client.js";
export type { RpcContext } from "./context.js";
export { isRpcError, RpcError, type RpcErrorCode, type RpcErrorOptions } from "./errors.js";
export { rpcStreamCodes } from "./frames/frame-format.js";
export type { RpcMetadata } from "./frames/metadata.js";
export {
  defineMethod,
  defineOneWay,
  defineStream,
  type Method,
  type MethodCodecs,
  type OneWayMethod,
  type StreamMethod,
  type StreamMethodOptions,
} from "./method.js";
export { type RpcOptions, rpcDefaults } from "./options.js";
export {
  createRouter,
  type OneWayHandler,
  type RpcHandler,
  type RpcRouter,
  type StreamHandler,
  type StreamRoute,
} from "./router.js";
export { createRpc, type Rpc, type RpcCloseOptions, type RpcDependencies } from "./rpc.js";
export { type ConnectedClient, type ConnectOptions, connect } from "./service/connect.js";
export {
  bidiStream,
  clientStream,
  defineService,
  type MessageType,
  type MethodFactory,
  type MethodKind,
  type MethodOptions,
  type Received,
  type Sent,
  type Service,
  type ServiceMethod,
  type ServiceMethods,
  serverStream,
  unary,
} from "./service/define-service.js";
export type { InterceptedCall, Interceptor } from "./service/interceptor.js";
export type { TransportOptions } from "./service/io/load-transport.js";
export {
  type MethodHandler,
  registerService,
  type ServiceHandlers,
  type ServiceOptions,
} from "./service/register-service.js";
export type { StandardSchema } from "./service/schema.js";
export { type ServeOptions, type ServiceServer, serve } from "./service/serve.js";
export {
  createServiceClient,
  type MethodCaller,
  type ServiceClient,
} from "./service/service-client.js";
export type { RpcStats } from "./stats.js";
export type { RpcStatus } from "./status.js";
