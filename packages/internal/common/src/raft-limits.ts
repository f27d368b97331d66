const names = [
  "maxEagerAppends",
  "maxApplyBytes",
  "snapshotResumeMs",
  "maxCatchUpBytes",
  "catchUpRounds",
] as const;

type LimitName = (typeof names)[number];

/** Each package bundles its own copy of this module, so the symbols must be registered ones. */
const getKey = (name: LimitName): symbol => Symbol.for(`octopii.raft.${name}`);

/**
 * Returns a copy of Raft's options in which the internal limits have symbols as keys.
 *
 * These limits are not options, so validation rejects their names. The store, the simulator and
 * tests still set them. Validation ignores a symbol, and spreading the options preserves it.
 */
export function hideRaftLimits<Options extends object>(options: Options): Omit<Options, LimitName> {
  const hidden = { ...options } as Record<string | symbol, unknown>;
  for (const name of names) {
    if (hidden[name] !== undefined) hidden[getKey(name)] = hidden[name];
    delete hidden[name];
  }
  return hidden as Options;
}

/** Returns the limits that {@link hideRaftLimits} has put in `options`, by name. */
export function readRaftLimits(options: object | undefined): Partial<Record<LimitName, number>> {
  const hidden: Record<symbol, number> = { ...options };
  return Object.fromEntries(names.map((name) => [name, hidden[getKey(name)]]));
}
