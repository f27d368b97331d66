/**
 * RPC over any Octopii transport, with deadlines, cancellation, one-way messages, gRPC status codes
 * and bounded resource use.
 *
 * @packageDocumentation
 */

export type { StandardSchema } from "@octopii/interfaces";
export { type CborCodec, cborCodec } from "./codecs/cbor-codec.ts";
export { bytesCodec, type Codec, textCodec, voidCodec } from "./codecs/codec.ts";
export type { CallOptions, CallTarget, NotifyOptions, RpcClient } from "./connection/client.ts";
export type { RpcContext } from "./context.ts";
export { isRpcError, RpcError, type RpcErrorCode } from "./errors.ts";
export { rpcStreamCodes } from "./frames/frame-format.ts";
export type { RpcMetadata } from "./frames/metadata.ts";
export {
  defineMethod,
  defineOneWay,
  defineStream,
  type Method,
  type OneWayMethod,
  type StreamMethod,
} from "./method.ts";
export { type RpcOptions, rpcDefaults } from "./options.ts";
export {
  createRouter,
  type OneWayHandler,
  type RpcHandler,
  type RpcRouter,
  type StreamRoute,
} from "./router.ts";
export { createRpc, type Rpc } from "./rpc.ts";
export { type ConnectedClient, type ConnectOptions, connect } from "./service/connect.ts";
export {
  bidiStream,
  clientStream,
  defineService,
  type Received,
  type Service,
  type ServiceMethod,
  serverStream,
  unary,
} from "./service/define-service.ts";
export type { Interceptor } from "./service/interceptor.ts";
export { registerService, type ServiceHandlers } from "./service/register-service.ts";
export { type ServeOptions, type ServiceServer, serve } from "./service/serve.ts";
export { createServiceClient, type ServiceClient } from "./service/service-client.ts";
export type { RpcStats } from "./stats.ts";
export type { RpcStatus } from "./status.ts";
