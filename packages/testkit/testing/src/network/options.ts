import { between, integer, resolveOptions } from "@octopii/common";
import type { OptionTable } from "@octopii/interfaces";
import { createOptionsError } from "../errors.ts";
import { withDefaults } from "../with-defaults.ts";

/** The behaviour of a link, which is one direction between two hosts. */
export interface LinkOptions {
  /** The minimum delay. Default: 0.1 ms, typical of two machines in one rack. */
  readonly minDelayMs?: number;
  /** The mean of a roughly exponential extra delay, which causes reordering. Default: 0.2 ms. */
  readonly meanDelayMs?: number;
  /**
   * Lost messages per million. An integer, so that results are identical on every machine. Default:
   * 0.
   */
  readonly lossPerMillion?: number;
  /** Duplicated messages per million. Default: 0. */
  readonly duplicatePerMillion?: number;
  /** Larger messages are always dropped, as in an MTU black hole. Default: unlimited. */
  readonly maxPacketBytes?: number;
  /**
   * The bandwidth. Messages wait for their turn in an unlimited queue, as in an oversized router
   * buffer. Default: 0, which means unlimited.
   */
  readonly bytesPerSecond?: number;
}

/** {@link LinkOptions} with all defaults applied. */
export type LinkConfig = Required<LinkOptions>;

export const linkTable: OptionTable<LinkConfig> = {
  minDelayMs: [0.1, between(0, 3_600_000)],
  meanDelayMs: [0.2, between(0, 3_600_000)],
  lossPerMillion: [0, integer(0, 1_000_000)],
  duplicatePerMillion: [0, integer(0, 1_000_000)],
  maxPacketBytes: [Number.MAX_SAFE_INTEGER, integer(0)],
  bytesPerSecond: [0, integer(0)],
};

/** Validates the options. Omitted ones keep their value in `base`, or else take their default. */
export function resolveLinkOptions(options: LinkOptions, base?: LinkConfig): LinkConfig {
  const table = base === undefined ? linkTable : withDefaults(linkTable, base);
  return resolveOptions("link", table, options, createOptionsError);
}
