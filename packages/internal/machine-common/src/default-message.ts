/** Marks a store's rejection whose author gave no message, so that responses can omit ours. */
export const defaultMessageKey: symbol = /* @__PURE__ */ Symbol.for("octopii.defaultMessage");
