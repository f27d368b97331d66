export function refuseChange(): never {
  throw new TypeError(
    "The state is read-only in a query, and after its command has returned. Change a copy from cloneState(), or send a command.",
  );
}
