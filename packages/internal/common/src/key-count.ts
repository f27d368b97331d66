/**
 * The property in which a proxy reports its number of keys. Listing them all is slow, so the CBOR
 * codec reads this to refuse a large object of a typed state.
 */
export const keyCountKey: unique symbol = /* @__PURE__ */ Symbol.for("octopii.keyCount");
