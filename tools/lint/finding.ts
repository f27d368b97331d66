/** A violation of a lint rule. */
export interface Finding {
  /** The path from the repository root, with the line if known: `packages/raft/src/x.ts:12`. */
  readonly where: string;
  /** The rule's short name. */
  readonly rule: string;
  /** What is wrong and what to do instead. */
  readonly message: string;
}

/** Formats a finding as one line. */
export function formatFinding({ where, rule, message }: Finding): string {
  return `${where} ${rule}: ${message}`;
}
