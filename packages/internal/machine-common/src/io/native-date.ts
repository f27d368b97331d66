function findNativeDate(): DateConstructor {
  let prototype: object = Date.prototype;
  while (!Object.hasOwn(prototype, "getTime")) prototype = Object.getPrototypeOf(prototype);
  return prototype.constructor as DateConstructor;
}

/** The runtime's `Date`, even if fake timers have replaced the global one with a subclass. */
export const NativeDate: DateConstructor = /* @__PURE__ */ findNativeDate();
