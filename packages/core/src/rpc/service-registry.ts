import { aFunction, anObject, arrayOf, checkOptions, oneOf } from "@octopii/common";
import {
  createRouter,
  type Interceptor,
  isRpcError,
  RpcError,
  type RpcRouter,
  registerService,
  type Service,
  type ServiceHandlers,
} from "@octopii/rpc";
import type { ResolvedDependencies } from "../options/dependencies.ts";
import type { AnyOperation } from "../permissions/permissions.ts";
import { toRpcError } from "../protocol/error-mapping.ts";
import { isOwnMethod } from "../protocol/methods.ts";
import { createServiceLimit } from "./create-service-limit.ts";
import type { NodeServiceOptions } from "./service-options.ts";

/** The router that holds a method's handler, and the permission that its callers need. */
interface Route {
  readonly router: RpcRouter | null;
  readonly operation: AnyOperation;
}

type Layer = Pick<ResolvedDependencies, "services" | "serviceOperations">;

/**
 * The operation that a caller must be permitted, for each access level of a service. `edit` is an
 * administrator's right to change the application's state directly.
 */
const operations = {
  members: "internal",
  admin: "edit",
  "read-write": "propose",
  "read-only": "query",
} as const;

const optionRules = {
  callers: oneOf(...Object.keys(operations)),
  interceptors: arrayOf(aFunction),
  limits: anObject,
};

/** Holds the RPC methods of the application, and of a layer that embeds the node. */
export class ServiceRegistry {
  readonly #layer: Layer;
  readonly #routes = new Map<string, Route>();
  readonly #limit = createServiceLimit();

  constructor(layer: Layer) {
    this.#layer = layer;
  }

  serve<Definition extends Service>(
    service: Definition,
    handlers: ServiceHandlers<Definition>,
    options: NodeServiceOptions = {},
  ): void {
    checkOptions("serve()", options, optionRules);
    const router = createRouter();
    const interceptors = [this.#limit, convertErrors, ...(options.interceptors ?? [])];
    registerService(router, service, handlers, { interceptors, limits: options.limits ?? {} });
    const names = Object.keys(service.methods).map((key) => `${service.name}.${key}`);
    this.#add(names, { router, operation: operations[options.callers ?? "members"] });
  }

  onNotify: RpcRouter["onOneWay"] = (method, handler) => {
    const router = createRouter();
    router.onOneWay(method, handler);
    this.#add([method.name], { router, operation: "internal" });
  };

  /** Whether `serve` or `onNotify` added the method. */
  has(method: string): boolean {
    return this.#routes.has(method);
  }

  find(method: string): Route {
    const route = this.#routes.get(method);
    if (route !== undefined) return route;
    const { services, serviceOperations } = this.#layer;
    return { router: services, operation: serviceOperations.get(method) ?? "internal" };
  }

  /** Adds all names or none, so that a failed call cannot change who may call a method. */
  #add(names: readonly string[], route: Route): void {
    for (const name of names) {
      if (isOwnMethod(name) || this.#layer.serviceOperations.has(name))
        throw new RangeError(`The method name "${name}" is reserved. Choose another name.`);
      if (this.#routes.has(name))
        throw new RangeError(`The method "${name}" already has a handler. Serve it only once.`);
    }
    for (const name of names) this.#routes.set(name, route);
  }
}

/**
 * A handler may write to its disk, and then pass on the `CoreError` of a proposal that had no
 * effect. If the caller received that outcome, it would repeat the call and the write. The caller
 * therefore receives the error's status and code, with the outcome `unknown`. The RPC server does
 * the same for the `RpcError` of a nested call.
 */
const convertErrors: Interceptor = (_call, next) =>
  next().catch((cause: unknown) => {
    if (isRpcError(cause)) throw cause;
    const error = toRpcError(cause);
    if (!isRpcError(error)) throw cause;
    throw new RpcError(error.status, error.message, { details: error.details, cause });
  });
