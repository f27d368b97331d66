import { anObject, checkArgument, checkOptions, isStandardSchema, rule } from "@octopii/common";
import { cborLimitRules, defaultCbor } from "../codecs/cbor-codec.ts";
import type { Codec } from "../codecs/codec.ts";
import { applyCodecLimits, type CodecLimits } from "../codecs/service-codec.ts";
import type { MessageType, MethodKind, Service } from "./define-service.ts";
import {
  createOutputCodec,
  createRequestValidator,
  createResponseValidator,
  type Validator,
} from "./schema.ts";

/** A service's method, resolved into the parts that both sides need on each call. */
export interface CompiledMethod {
  /** The property of the handlers and of the client. */
  readonly key: string;
  /** The name on the wire. */
  readonly name: string;
  readonly kind: MethodKind;
  readonly hasOneRequest: boolean;
  readonly hasOneResponse: boolean;
  readonly idempotent: boolean;
  readonly cancelOnClose: boolean;
  readonly codecs: { readonly request: Codec<unknown>; readonly response: Codec<unknown> };
  readonly validateRequest: Validator | null;
  readonly validateResponse: Validator | null;
}

const aService = rule("the result of defineService()", (value) =>
  anObject.accepts((value as Service | null)?.methods),
);

// Test for a schema first: zod schemas also have `encode` and `decode`.
const selectCodec = (type: MessageType | undefined): Codec<unknown> =>
  type === undefined || isStandardSchema(type) ? defaultCbor : type;

/**
 * @param call - The public function, for error messages.
 * @param owner - The router, client or channel, whose limits apply where `limits` has none.
 */
export function compileService(
  call: string,
  service: Service,
  owner: object,
  limits: CodecLimits | undefined,
): CompiledMethod[] {
  checkArgument(call, "service", service, aService);
  checkOptions(call, limits, cborLimitRules);
  return Object.entries(service.methods).map(([key, method]) => {
    const { kind, request, response, idempotent = false, cancelOnClose = false } = method;
    const name = `${service.name}.${key}`;
    const hasOneRequest = kind === "unary" || kind === "serverStream";
    // A single request is validated before its handler runs, so an invalid one has no effect. The
    // handler of a request stream may have acted on earlier messages, so its outcome is unknown.
    const outcome = hasOneRequest ? "failed" : "unknown";
    const responseCodec = applyCodecLimits(selectCodec(response), owner, limits);
    return {
      key,
      name,
      kind,
      hasOneRequest,
      hasOneResponse: kind === "unary" || kind === "clientStream",
      idempotent,
      cancelOnClose,
      codecs: {
        request: applyCodecLimits(selectCodec(request), owner, limits),
        response: isStandardSchema(response)
          ? createOutputCodec(responseCodec, name)
          : responseCodec,
      },
      validateRequest: isStandardSchema(request)
        ? createRequestValidator(request, name, outcome)
        : null,
      validateResponse: isStandardSchema(response) ? createResponseValidator(response, name) : null,
    };
  });
}
