import type { Harness } from "./harness.js";

/** Conformance cases by title. */
export type CaseTable = Readonly<Record<string, (harness: Harness) => Promise<void>>>;
