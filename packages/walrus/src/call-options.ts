import { aNumber, aSignal, aString, boolean, type Rules } from "@octopii/common";
import type { AppendOptions, CursorOptions, ReadOptions, TailOptions } from "./types.js";

// The types of each call's options. The code that uses a value checks its range.
export const appendRules: Rules<AppendOptions> = { sync: boolean, signal: aSignal };
export const readRules: Rules<ReadOptions> = { maxEntries: aNumber, maxBytes: aNumber };
export const tailRules: Rules<TailOptions> = { ...readRules, signal: aSignal };
export const cursorRules: Rules<CursorOptions> = { mode: aString, persistEvery: aNumber };
