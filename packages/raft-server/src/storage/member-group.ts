import type { GroupId } from "@octopii/raft";

/** The ID of the only Raft group that a member runs. */
export const memberGroup: GroupId = 0;
