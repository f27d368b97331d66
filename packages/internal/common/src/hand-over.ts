/** A message of a stream, whose encoding is `prefix` followed by `bytes`. */
export interface MessageParts {
  /** A few bytes that never change. */
  readonly prefix: Uint8Array;
  /** RPC frees their whole buffer once it has sent them and the stream's earlier messages. */
  readonly bytes: Uint8Array;
}

/** Registered globally, because each package bundles its own copy of this module. */
const handOverKey: unique symbol = /* @__PURE__ */ Symbol.for("octopii.hand-over.v1");

/**
 * Declares that a codec hands the buffers of some messages over to RPC, which sends them without a
 * copy and then frees them. Only streams use it, because they never resend an encoded message.
 * @param encode - A function of this codec alone. A codec that overrides it loses the declaration.
 * @param split - Returns the parts of a message to hand over, or null to have it encoded.
 */
export function markHandOver<Value>(
  encode: (value: Value) => Uint8Array,
  split: (value: Value) => MessageParts | null,
): (value: Value) => Uint8Array {
  return Object.assign(encode, { [handOverKey]: split });
}

/** Returns the parts of `value` if its codec hands it over. See {@link markHandOver}. */
export function splitMessage<Value>(
  codec: { encode(value: Value): Uint8Array },
  value: Value,
): MessageParts | null {
  const split: unknown = Reflect.get(codec.encode, handOverKey);
  return typeof split === "function" ? split(value) : null;
}
