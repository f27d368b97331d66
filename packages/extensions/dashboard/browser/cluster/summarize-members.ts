import type { MemberRow } from "../../src/cluster-state.ts";

type Member = Pick<MemberRow, "role" | "problems">;

export const isRunning = ({ role }: Member): boolean => role !== "down" && role !== "stopped";

/** Returns a text such as "3 of 3 up, 1 with a problem". */
export function summarizeMembers(members: readonly Member[]): string {
  const running = members.filter(isRunning);
  const unhealthy = running.filter(({ problems }) => problems.length > 0);
  const summary = `${running.length} of ${members.length} up`;
  return unhealthy.length === 0 ? summary : `${summary}, ${unhealthy.length} with a problem`;
}
