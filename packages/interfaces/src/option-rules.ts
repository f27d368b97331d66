// The packages declare the defaults and rules of their options with these types.

/** The values that an option accepts. */
export interface Rule {
  /** Completes the sentence "NAME must be ...". */
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
}

/** A rule for every option in `Config`. */
export type Rules<Config> = { readonly [Name in keyof Config]-?: Rule };

/**
 * The default and the rule of every option in `Config`. An option whose default is `undefined` is
 * required, unless its rule accepts `undefined`.
 */
export type OptionTable<Config> = {
  readonly [Name in keyof Required<Config>]: readonly [Config[Name] | undefined, Rule];
};
