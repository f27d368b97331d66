import type { NodeId } from "@octopii/interfaces";
import { encodeFileEntry } from "../../protocol/envelope.ts";
import { type FileRecord, getTag } from "../../protocol/file-entry.ts";
import { claimsMethod } from "../../protocol/file-methods.ts";
import { type Feature, roundMs } from "../../types/feature.ts";
import type { FilesHost } from "../files-host.ts";

/** Most puts end before the leader has to check them. */
const youngRounds = 2;
/** Rounds are counted instead of time, so that a leader that was paused drops nothing. */
const silentRounds = 30;
const limits = { timeoutMs: roundMs };
/** On a slow link, the response waits behind the copies that the node is sending. */
const claimLimits = { timeoutMs: (silentRounds * roundMs) / 2 };

/**
 * Makes the leader drop the staged files whose puts have ended, or whose nodes stay silent. Such a
 * file would otherwise block the members' health and every change of voters. A wrong drop only
 * fails the put, because `drop` does not affect a published file.
 */
export function dropAbandoned({ group, memberCalls }: FilesHost): Feature {
  /** The rounds since each staged file was last known to be claimed. */
  let ages = new Map<string, number>();
  async function check(node: NodeId, files: readonly FileRecord[]): Promise<void> {
    const listClaims = async () => memberCalls.callNow(node, claimsMethod, undefined, claimLimits);
    const tags = await listClaims().catch(() => null);
    const drops = files.map(async ({ id }) => {
      if (tags?.includes(getTag(id))) ages.set(id, 0);
      else if (tags !== null || (ages.get(id) ?? 0) >= silentRounds)
        await group.propose(encodeFileEntry({ type: "drop", id }), limits);
    });
    // The next round repeats a drop that has failed.
    await Promise.allSettled(drops);
  }
  return {
    runRound() {
      const all = group.stateMachine.files.listStaged();
      const staged = all.length > 0 && group.raft.status().role === "leader" ? all : [];
      ages = new Map(staged.map(({ id }) => [id, (ages.get(id) ?? 0) + 1]));
      const old = staged.filter(({ id }) => (ages.get(id) as number) >= youngRounds);
      for (const [node, files] of Map.groupBy(old, (file) => file.node)) void check(node, files);
    },
  };
}
