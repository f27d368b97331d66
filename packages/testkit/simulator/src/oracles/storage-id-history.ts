import { isDeepStrictEqual } from "node:util";
import type { NodeId } from "@octopii/interfaces";
import type { Configuration, Index } from "@octopii/raft";
import { OracleViolation } from "./violation.ts";

type StorageIds = Readonly<Record<NodeId, number>>;

/**
 * The storage IDs in the configurations of a group. Checks that all nodes agree on them, and that
 * no change moves a vote directly from one data directory to another. A node that had applied such
 * a change and one that had not could each form a quorum with a different directory.
 */
export class StorageIdHistory {
  readonly #changes: { readonly index: Index; readonly storageIds: StorageIds }[] = [];

  /** The latest storage IDs that any node has applied. 0 means cleared. */
  get latest(): StorageIds {
    return this.#changes.at(-1)?.storageIds ?? {};
  }

  /** Records that `node` activated `configuration` at `index`, from its log or a snapshot. */
  activate(node: NodeId, index: Index, configuration: Configuration): void {
    const storageIds = configuration.storageIds ?? {};
    const known = this.#changes.findLast((change) => change.index <= index)?.storageIds ?? {};
    if (isDeepStrictEqual(storageIds, known)) return;
    if (index <= (this.#changes.at(-1)?.index ?? 0))
      throw new OracleViolation(
        "storage ID",
        `node ${node} has ${JSON.stringify(storageIds)} at index ${index}, but other nodes had ${JSON.stringify(known)}`,
      );
    for (const id of [...configuration.voters, ...configuration.votersOutgoing]) {
      const [before, after] = [known[id], storageIds[id]];
      if (before === undefined || before === after) continue;
      if (after === undefined || (before !== 0 && after !== 0))
        throw new OracleViolation(
          "storage ID",
          `entry ${index} changed the storage ID of voter ${id} from ${before} to ${after ?? "none"} in one step`,
        );
    }
    this.#changes.push({ index, storageIds });
  }
}
