import { setTimeout as sleep } from "node:timers/promises";
import {
  type Client,
  CoreError,
  isCoreError,
  type MemberStatus,
  type NodeStatus,
} from "@octopii/core";
import type { Command } from "commander";
import { warnOfSecret } from "../certs/warn-of-secret.ts";
import { addClusterOptions, type ClusterCall, withCluster } from "../client/cluster-command.ts";
import { fetchLeaderStatus } from "../client/leader-status.ts";
import { defaultTimeoutMs, type Limits, runChange } from "../client/requests.ts";
import { parseNodeAddress, parseNodeId } from "../command/argument-parsers.ts";
import { setDefaultAction, toActionWith } from "../command/command.ts";
import { printResult } from "../terminal/output.ts";
import { listMembers } from "./list-members.ts";

const help = `
Examples:
  octopii members add 4 10.0.0.4:7000    then start node 4 with "join": true
  octopii members promote 4
  octopii members remove 2

A new node lists all members and itself in "members". A node that lists only
itself accepts no second member: list the new nodes there too, and restart it.

The cluster makes one change at a time, and rejects a change that would leave it
without a quorum. Changes need a certificate with the admin role. A removed node
has no rights until it is added again.

In the list, a "silent" member did not respond, a "disconnected" one does not
follow the leader, and a "recovering" one has no vote yet. The list succeeds
despite such members, so use "octopii status" before you stop a node.

Exit codes: 0 success; 1 change rejected, no quorum, unknown outcome, or a list
that no leader confirmed; 2 invalid input.`;

interface MembershipChange {
  /** The completed change as a clause, such as "node 4 was removed". */
  readonly what: string;
  /** Returns why the change makes no sense for the current membership, or null if it does. */
  readonly findProblem: (status: NodeStatus) => string | null;
  readonly apply: (client: Client, options: Limits) => Promise<void>;
  /**
   * Completes the change after an unknown outcome. Only removals are sent again, because a delayed
   * first attempt of another change could undo the operator's next command.
   */
  readonly resume: (call: ClusterCall, options: Limits) => Promise<void>;
  readonly waitsForCatchUp?: true;
  readonly removesMember?: true;
}

export const requireMember =
  (id: number): MembershipChange["findProblem"] =>
  ({ members }) =>
    members.some((member) => member.id === id)
      ? null
      : `Node ${id} is not a member. Run "octopii members" to list the members.`;

const isVoter = ({ members }: NodeStatus, id: number): boolean =>
  members.some((member) => member.id === id && member.membership === "voter");

const pollIntervalMs = 100;

/**
 * Creates a `resume` that does not repeat the change. It polls the leader until member `id`
 * satisfies `isChanged`, which shows that the request was applied although its response was lost.
 */
const awaitMember =
  (id: number, isChanged: (member: MemberStatus) => boolean): MembershipChange["resume"] =>
  async (call, { timeoutMs }) => {
    // Wait at most the default timeout. A longer `--timeout` gives a learner time to catch up, but
    // the leader stopped waiting for that when the connection broke.
    const deadline = performance.now() + Math.min(timeoutMs, defaultTimeoutMs) - pollIntervalMs;
    let barrierIndex: number | undefined;
    do {
      const status = await fetchLeaderStatus({ ...call, timeoutMs: deadline - performance.now() });
      const member = status.members.find((one) => one.id === id);
      if (status.id === status.leaderId && member !== undefined && isChanged(member)) {
        // Also wait until the leader's current last entry commits. The operator may stop a demoted
        // node next, but the cluster needs it until a quorum has stored the entry after the change.
        barrierIndex ??= status.lastIndex;
        if (status.commitIndex >= barrierIndex) return;
      }
      await sleep(pollIntervalMs);
    } while (performance.now() < deadline);
    throw new Error("No leader has confirmed the change.");
  };

const add = (id: number, address: string): MembershipChange => ({
  what: `node ${id} was added at ${address}`,
  // Adding an existing voter would only change its address, so the ID is probably a typo.
  findProblem: (status) =>
    isVoter(status, id)
      ? `Node ${id} is already a voter. Use "move" to change its address, or "demote" to make it a learner.`
      : null,
  apply: (client, options) => client.addLearner(id, address, options),
  resume: awaitMember(id, (member) => member.address === address),
});

const promote = (id: number): MembershipChange => ({
  what: `node ${id} was promoted to voter`,
  findProblem: requireMember(id),
  apply: (client, options) => client.promote(id, options),
  resume: awaitMember(id, ({ membership }) => membership === "voter"),
  waitsForCatchUp: true,
});

const demote = (id: number): MembershipChange => ({
  what: `node ${id} was demoted to learner`,
  findProblem: requireMember(id),
  apply: (client, options) => client.demote(id, options),
  resume: awaitMember(id, ({ membership }) => membership === "learner"),
});

const replace = (oldId: number, id: number, address: string): MembershipChange => ({
  what: `node ${id} replaced node ${oldId}`,
  removesMember: true,
  findProblem: (status) =>
    requireMember(oldId)(status) ??
    (isVoter(status, id)
      ? `Node ${id} is already a voter. Use another ID, or run "octopii members remove ${oldId}".`
      : null),
  apply: (client, options) => client.replaceMember(oldId, id, address, options),
  resume: ({ client, config }, options) =>
    client.replaceMember(oldId, id, address, options).catch(async (error: unknown) => {
      if (!isCoreError(error, "OCTOPII_CORE_CHANGE_REJECTED")) throw error;
      // The retry is also rejected if the first attempt succeeded, so check the membership. If the
      // status is unavailable, report the rejection.
      const status = await fetchLeaderStatus({ client, config, ...options }).catch(() => null);
      if (status === null || !isVoter(status, id)) throw error;
      // The first attempt was applied. Removing the old node again changes nothing, but waits until
      // a quorum has confirmed the change.
      await client.remove(oldId, options);
    }),
  waitsForCatchUp: true,
});

const remove = (id: number): MembershipChange => ({
  what: `node ${id} was removed`,
  removesMember: true,
  findProblem: requireMember(id),
  apply: (client, options) => client.remove(id, options),
  resume: ({ client }, options) => client.remove(id, options),
});

const move = (id: number, address: string): MembershipChange => ({
  what: `node ${id} was moved to ${address}`,
  findProblem: requireMember(id),
  apply: (client, options) => client.updateAddress(id, address, options),
  resume: awaitMember(id, (member) => member.address === address),
});

export function addMembersCommand(program: Command): void {
  const members = addClusterOptions(program.command("members")).addHelpText("after", help);
  members
    .command("list")
    .description("List the members, as the leader sees them (default)")
    .action(toActionWith(withCluster, listMembers));
  const addChange = <Args extends unknown[]>(
    usage: string,
    description: string,
    createChange: (...args: Args) => MembershipChange,
  ): void => {
    const command = members.command(usage).description(description);
    for (const argument of command.registeredArguments)
      argument.argParser<unknown>(argument.name() === "address" ? parseNodeAddress : parseNodeId);
    command.action(
      toActionWith(withCluster, (call, ...args: Args) => applyChange(createChange(...args), call)),
    );
  };
  addChange("add <id> <address>", "Add a learner, which receives the log but has no vote", add);
  addChange("promote <id>", "Make a learner a voter once it has caught up", promote);
  addChange("demote <id>", "Make a voter a learner", demote);
  addChange("replace <old-id> <id> <address>", "Replace a member with a new node", replace);
  addChange("remove <id>", "Remove a member", remove);
  addChange("move <id> <address>", "Change the address of a member", move);
  setDefaultAction(members, toActionWith(withCluster, listMembers));
}

async function applyChange(
  { what, findProblem, apply, resume, waitsForCatchUp, removesMember }: MembershipChange,
  call: ClusterCall,
): Promise<void> {
  const { client, timeoutMs } = call;
  const problem = findProblem(await fetchLeaderStatus(call));
  if (problem !== null) throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", problem);
  await runChange((limits) => apply(client, limits), {
    what,
    check: "octopii members",
    resume: (limits) => resume(call, limits),
    waitsForCatchUp,
    timeoutMs,
  });
  if (removesMember) warnOfSecret(call);
  printResult(call, { done: what }, `${what[0]?.toUpperCase()}${what.slice(1)}.`);
}
