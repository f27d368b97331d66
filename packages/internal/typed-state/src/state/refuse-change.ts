export function refuseChange(): never {
  throw new TypeError(
    "The state is read-only in a query, and after its command has returned. Change a copy from cloneState(), or send a command.",
  );
}

export function refuseFreezing(): never {
  throw new TypeError("A view of the state cannot be frozen. Freeze a copy from cloneState().");
}
