import type { MemberOptions } from "./simulated-member.ts";

/** The state and options that decide whether a machine bootstraps a cluster. */
export interface MachineState {
  readonly options: MemberOptions;
  /** Whether its disk records that it belongs to a cluster. */
  readonly hasHistory: boolean;
}

/**
 * Whether a restart may create a second cluster although the nodes are correct. That is the
 * documented limit: every node of one list is empty and has that list without `join`. A partition
 * can then hide the other members, and the nodes cannot distinguish this from their first start.
 *
 * A node that runs with a list of one is not covered when it restarts with that list. It had the
 * chance to refuse the list, the second member or `join`, so a second cluster is its fault.
 * @param restarted - the machine as it would be after the restart.
 * @param accepted - the options with which its node runs now.
 * @param others - all other machines.
 */
export function reachesBootstrapLimit(
  restarted: MachineState,
  accepted: MemberOptions,
  others: readonly MachineState[],
): boolean {
  const { members } = restarted.options;
  if (members.length === 1 && accepted.members.length === 1) return false;
  const list = formatIds(restarted.options);
  const emptyMembers = [restarted, ...others].filter(
    ({ options, hasHistory }) => !hasHistory && !options.join && formatIds(options) === list,
  );
  return emptyMembers.length === members.length;
}

function formatIds({ members }: MemberOptions): string {
  const ids = members.map(({ id }) => id);
  return ids.sort((a, b) => a - b).join();
}
