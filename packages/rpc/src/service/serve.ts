import { aString, checkArgument, checkOptions } from "@octopii/common";
import { type CloseOptions, closeRules } from "../connection/client.ts";
import type { RpcOptions } from "../options.ts";
import type { RpcRouter } from "../router.ts";
import { createRpc } from "../rpc.ts";
import type { RpcStats } from "../stats.ts";
import type { Service } from "./define-service.ts";
import { checkEndpointOptions } from "./endpoint-rules.ts";
import { errorLogger, loadTransport, type TransportOptions } from "./io/load-transport.ts";
import { registerService, type ServiceHandlers, type ServiceOptions } from "./register-service.ts";

/** Options of {@link serve}. */
export interface ServeOptions extends TransportOptions, ServiceOptions {
  /** The `host:port` or socket path to listen on. Port 0 selects a free port. */
  readonly address: string;
  /** Timeouts and resource limits. Default: `rpcDefaults`. */
  readonly limits?: RpcOptions;
}

/** A listening server. */
export interface ServiceServer {
  /** The bound address, with the actual port. */
  readonly address: string;
  /** Accepts further services through `registerService()`, each with its own interceptors. */
  readonly router: RpcRouter;
  stats(): RpcStats;
  /**
   * Stops listening, waits until running calls and streams have their responses, then closes the
   * transport. Streams with `cancelOnClose` end at once. Idempotent. On TCP, but not on QUIC, a
   * successor can listen on the same port meanwhile.
   */
  close(options?: CloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Serves a service with mutual TLS, and resolves once it is listening.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if a handler is missing or an option is invalid.
 * @throws {RpcError} `FAILED_PRECONDITION` if an optional peer dependency is not installed.
 * @throws the error of the transport or of `@octopii/certificates`, for example if the address is
 *   in use or the certificates are unreadable.
 */
export async function serve<Definition extends Service>(
  service: Definition,
  handlers: NoInfer<ServiceHandlers<Definition>>,
  options: ServeOptions,
): Promise<ServiceServer> {
  checkEndpointOptions("serve()", options, { address: aString });
  const { address, interceptors = [], logger = errorLogger, limits } = options;
  checkArgument("serve()", "options.address", address, aString);
  const rpc = createRpc({ logger }, limits);
  registerService(rpc.router, service, handlers, { interceptors });
  const transport = await loadTransport(options);
  const listener = await transport
    .listen({ address, onConnection: (connection) => rpc.serve(connection) })
    .catch(async (error: unknown) => {
      await transport.close();
      throw error;
    });
  const close = async (closeOptions?: CloseOptions): Promise<void> => {
    checkOptions("close()", closeOptions, closeRules);
    await Promise.all([listener.close(), rpc.close({ ...closeOptions, waitForPeers: true })]);
    await transport.close();
  };
  return {
    address: listener.address,
    router: rpc.router,
    stats: () => rpc.stats(),
    close,
    [Symbol.asyncDispose]: close,
  };
}
