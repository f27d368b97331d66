import { createArgumentError, shareAcrossCopies } from "@octopii/common";
import type { GroupId } from "../types.ts";
import type { Stores } from "./checked-storage.ts";

const groupsInUse = /* @__PURE__ */ shareAcrossCopies(
  "raftGroupsInUse.v1",
  () => new WeakMap<object, Set<GroupId>>(),
);

/**
 * Reserves a group of the stores for one writer. Two nodes would both acknowledge their commands,
 * while they overwrite each other's entries, votes and snapshots.
 * @returns a function that ends the reservation. Call it once.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if the group is reserved already.
 */
export function claimGroup(call: string, stores: Stores, group: GroupId): () => void {
  const log = stores.storage.medium ?? stores.storage;
  const sets = [log, stores.snapshots ?? log].map((medium) =>
    groupsInUse.getOrInsert(medium, new Set()),
  );
  if (sets.some((groups) => groups.has(group)))
    throw createArgumentError(
      call,
      `another node is using group ${group} of this storage, and they would overwrite each other's data. Close that node first, or use another storage or group`,
    );
  for (const groups of sets) groups.add(group);
  return () => {
    for (const groups of sets) groups.delete(group);
  };
}
