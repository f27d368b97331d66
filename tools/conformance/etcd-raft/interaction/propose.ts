import type { CoreDriver } from "./core-driver.ts";
import { singleChanges } from "./describe.ts";
import { createForwardedProposal, type Endpoint, type Proposal } from "./envelope.ts";
import { encodeConfigurationChange, type RaftOutput } from "./raft.ts";

/** The core's output for a proposal, and the data of its entry. */
interface Outcome {
  readonly output: RaftOutput;
  readonly data: Uint8Array;
}

/**
 * Proposes on a node. A follower forwards the proposal to the leader. @param from - the original
 * proposer. @returns etcd's error text, or null.
 */
export function propose(driver: CoreDriver, proposal: Proposal, from: Endpoint): string | null {
  const { output, data } =
    proposal.kind === "command"
      ? proposeCommand(driver, proposal.data)
      : proposeChange(driver, proposal);
  if (output.proposed?.rejection == null && output.changed?.accepted !== false) return null;
  const { role, leaderId } = driver.status;
  if (role !== "follower" || leaderId === 0) return "raft proposal dropped";
  driver.send(createForwardedProposal(leaderId, from, proposal, data));
  return null;
}

function proposeCommand(driver: CoreDriver, data: Uint8Array): Outcome {
  return { output: driver.step({ proposals: [data] }), data };
}

const generalRejections: readonly string[] = ["notLeader", "removed", "transferring"];

function proposeChange(
  driver: CoreDriver,
  { change, isV1 }: Proposal & { readonly kind: "change" },
): Outcome {
  const output = driver.step({ change: { change, mustKeepQuorum: false } });
  const { changed } = output;
  if (changed?.accepted === false && !generalRejections.includes(changed.rejection)) {
    // etcd replaces a rejected change with an empty entry.
    return proposeCommand(driver, new Uint8Array(0));
  }
  const [entry] =
    changed?.accepted === true ? driver.view.log.slice(changed.index, changed.index) : [];
  const data = entry?.data ?? encodeConfigurationChange(change);
  if (isV1) singleChanges.add(data);
  return { output, data };
}
