import type { SimulatedMember } from "../cluster/simulated-member.ts";

/** Maximum depth of an error's `cause` chain to inspect. */
const maxCauses = 8;

/** System error codes for a disk that fails, is full or is out of file handles. */
const diskCodes: readonly string[] = ["EIO", "ENOSPC", "EMFILE"];

/** Error codes that a node reports for corrupt data. */
const corruptionCodes: readonly string[] = [
  "OCTOPII_WALRUS_CORRUPT",
  "OCTOPII_WALRUS_UNSUPPORTED_VERSION",
  "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH",
  "OCTOPII_RAFT_SNAPSHOT_CORRUPT",
  "OCTOPII_RAFT_SNAPSHOT_VERSION_UNKNOWN",
];

/** Returns the codes of an error and its causes, outermost first. */
export function getCauseCodes(error: unknown): string[] {
  const codes: string[] = [];
  let cause = error;
  for (let depth = 0; depth < maxCauses && cause instanceof Error; depth++) {
    const { code } = cause as { code?: unknown };
    if (typeof code === "string") codes.push(code);
    cause = cause.cause;
  }
  return codes;
}

/** Whether the codes indicate a disk error, and a disk fault was injected on this member. */
export function isInjectedDiskError(
  { diskFaultCount }: SimulatedMember,
  codes: readonly string[],
): boolean {
  return diskFaultCount > 0 && codes.some((code) => diskCodes.includes(code));
}

/**
 * Whether an injected disk fault explains `error`. A node that stops for any other reason has a
 * bug.
 */
export function isExpectedError(member: SimulatedMember, error: unknown): boolean {
  const codes = getCauseCodes(error);
  if (isInjectedDiskError(member, codes)) return true;
  const { rotOnRead = 0, misdirect = 0 } = member.process.disk.silentFaults.triggerCounts;
  const maySeeCorruption = rotOnRead + misdirect > 0 || member.outOfService === "dataLost";
  if (!maySeeCorruption) return false;
  // A misdirected write leaves its file too short.
  return (
    codes.some((code) => corruptionCodes.includes(code)) ||
    (misdirect > 0 && codes.includes("OCTOPII_WALRUS_IO_FAILED"))
  );
}
