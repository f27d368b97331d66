import { encodeWithin, markAllocating } from "@octopii/common";
import type { RpcConfig, RpcOptions } from "../options.ts";
import { cborCodec, findCborOptions } from "./cbor-codec.ts";
import type { Codec } from "./codec.ts";

/** The limits that apply to the decoded form of a message. */
export type CodecLimits = Pick<RpcOptions, "maxItems" | "maxDepth">;

/** A service is added to a router, client or channel, and takes the limits of its endpoint. */
const configsByOwner = new WeakMap<object, RpcConfig>();

/** Makes the services on a router, client or channel use the limits of `config`. */
export function setCodecLimits(owner: object, config: RpcConfig): void {
  configsByOwner.set(owner, config);
}

/**
 * Applies limits to a CBOR codec, and returns any other codec unchanged. The codec's own options
 * take precedence over `limits`, and those over the limits of `owner`.
 */
export function applyCodecLimits(
  codec: Codec<unknown>,
  owner: object,
  limits: CodecLimits = {},
): Codec<unknown> {
  const options = findCborOptions(codec);
  if (options === undefined) return codec;
  const own = { ...limits };
  let limited: Codec<unknown> | undefined;
  // A router can get its services before its endpoint exists, so this runs on the first message.
  const resolve = (): Codec<unknown> => {
    const config = configsByOwner.get(owner);
    const maxItems = options.maxItems ?? own.maxItems ?? config?.maxItems;
    const maxDepth = options.maxDepth ?? own.maxDepth ?? config?.maxDepth;
    limited = cborCodec({
      ...options,
      ...(maxItems && { maxItems }),
      ...(maxDepth && { maxDepth }),
    });
    return limited;
  };
  return {
    encode: markAllocating((value, maxBytes) =>
      encodeWithin(limited ?? resolve(), value, maxBytes),
    ),
    decode: (bytes) => (limited ?? resolve()).decode(bytes),
  };
}
