/**
 * RPC over any Octopii transport, with deadlines, cancellation, one-way messages, gRPC status codes
 * and bounded resource use.
 *
 * @packageDocumentation
 */

export type { StandardSchema } from "@octopii/interfaces";
export { type CborCodec, cborCodec } from "./codecs/cbor-codec.js";
export { bytesCodec, type Codec, textCodec, voidCodec } from "./codecs/codec.js";
export type { CallOptions, CallTarget, NotifyOptions, RpcClient } from "./connection/client.js";
export type { RpcContext } from "./context.js";
export { isRpcError, RpcError, type RpcErrorCode } from "./errors.js";
export { rpcStreamCodes } from "./frames/frame-format.js";
export type { RpcMetadata } from "./frames/metadata.js";
export {
  defineMethod,
  defineOneWay,
  defineStream,
  type Method,
  type OneWayMethod,
  type StreamMethod,
} from "./method.js";
export { type RpcOptions, rpcDefaults } from "./options.js";
export {
  createRouter,
  type OneWayHandler,
  type RpcHandler,
  type RpcRouter,
  type StreamRoute,
} from "./router.js";
export { createRpc, type Rpc } from "./rpc.js";
export { type ConnectedClient, type ConnectOptions, connect } from "./service/connect.js";
export {
  bidiStream,
  clientStream,
  defineService,
  type Received,
  type Service,
  type ServiceMethod,
  serverStream,
  unary,
} from "./service/define-service.js";
export type { Interceptor } from "./service/interceptor.js";
export { registerService, type ServiceHandlers } from "./service/register-service.js";
export { type ServeOptions, type ServiceServer, serve } from "./service/serve.js";
export { createServiceClient, type ServiceClient } from "./service/service-client.js";
export type { RpcStats } from "./stats.js";
export type { RpcStatus } from "./status.js";
