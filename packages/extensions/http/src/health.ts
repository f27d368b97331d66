import { getErrorCode, sleep } from "@octopii/common";
import type { Alarm, Node, NodeStatus } from "@octopii/core";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { findProblems, type Problem } from "./problems.ts";
import { createReply, type Reply, type Routes } from "./router.ts";

interface HealthOptions {
  readonly maxLagMs: number;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

const pollIntervalMs = 20;

/** Creates `/livez` and `/readyz`. */
export function createHealthRoutes(node: Node, options: HealthOptions): Routes {
  let hasFailed = false;
  node.events.once("node:stopped", () => {
    hasFailed = true;
  });
  // Concurrent requests share one check, so that they cannot flood the leader.
  let check: Promise<Problem[]> | null = null;
  return {
    "/livez": () => {
      const { role, term } = node.status();
      // A node that is still loading its log reports term 0. A restart would only delay it.
      const hasStopped = hasFailed || (role === "stopped" && term > 0);
      const message = "The node has stopped. See its log, then restart it.";
      return toReply(hasStopped ? [{ reason: "notRunning", message }] : []);
    },
    "/readyz": async () => {
      check ??= checkReadiness(node, options).finally(() => {
        check = null;
      });
      return toReply(await check);
    },
  };
}

function toReply(problems: readonly Problem[]): Reply {
  if (problems.length === 0) return createReply(200, "ok\n");
  return createReply(
    503,
    problems.map(({ reason, message }) => `${reason}: ${message}\n`).join(""),
  );
}

/**
 * With any other alarm, the node serves no worse than the other nodes. Those alarms tend to affect
 * all nodes at once, and the calls that clear them must still reach a node.
 */
const unreadyAlarms: ReadonlySet<Alarm["type"]> = new Set([
  "logDiverged",
  "stateDamaged",
  "digestFailed",
] as const);

/** With less space, or without an inode, any write may stop the node. */
const minUsableBytes = 1024 * 1024;

/**
 * Keeps only {@link unreadyAlarms}, `diskLow` once the disk cannot take deletes, and
 * `stateDiverged` unless this node is known to agree with a majority of the voters.
 */
function getStatus(node: Node): NodeStatus {
  const status = node.status();
  const { disk } = status;
  const isFull = disk?.freeInodes === 0 || (disk?.freeBytes ?? minUsableBytes) < minUsableBytes;
  const alarms = status.alarms.filter((alarm) => {
    if (alarm.type === "stateDiverged")
      return alarm.minorityNodes.length === 0 || alarm.minorityNodes.includes(status.id);
    return alarm.type === "diskLow" ? isFull : unreadyAlarms.has(alarm.type);
  });
  return { ...status, alarms };
}

/**
 * Lag is measured against the leader's commit index. A follower's own commit index never exceeds
 * its log, so it does not show how much the follower lacks.
 */
async function checkReadiness(node: Node, options: HealthOptions): Promise<Problem[]> {
  const { maxLagMs, clock, scheduler } = options;
  const status = getStatus(node);
  const problems = findProblems(status);
  if (problems.length > 0) return problems;
  let commitIndex: number;
  try {
    ({ commitIndex } = await node.memberStatus(status.leaderId, { timeoutMs: maxLagMs }));
  } catch (error) {
    const message = `The leader, node ${status.leaderId}, did not respond (${getErrorCode(error)}).`;
    return [{ reason: "noLeader", message }];
  }
  const deadline = clock.now() + maxLagMs;
  while (node.status().appliedIndex < commitIndex && clock.now() < deadline)
    await sleep(scheduler, pollIntervalMs);
  const latest = getStatus(node);
  if (latest.appliedIndex >= commitIndex) return findProblems(latest);
  const message = `The node has applied entry ${latest.appliedIndex}, but the leader committed entry ${commitIndex} more than ${maxLagMs} ms ago.`;
  return [...findProblems(latest), { reason: "lagging", message }];
}
