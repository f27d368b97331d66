/**
 * An instance of a class of `Temporal`, such as `TemporalValue<"Instant">`. It names no class, so
 * that it also compiles with a `lib` that lacks them.
 */
export interface TemporalValue<Name extends string = string> {
  readonly [Symbol.toStringTag]: `Temporal.${Name}`;
}
