import { randomBytes } from "node:crypto";
import type { Clock, Random } from "@octopii/interfaces";
import { openRaftNode, type RaftNode } from "@octopii/raft";
import { emptyStateMachine, MemoryHub, MemoryLog, NoSnapshots } from "./memory-dependencies.ts";
import { createTurnLoop } from "./turn-loop.ts";

const scheduler = createTurnLoop();

const clock: Clock = { now: () => performance.now(), wallTime: () => Date.now() };

const random: Random = {
  uint32: () => randomBytes(4).readUInt32LE(),
  bytes: (length) => randomBytes(length),
  fork: () => random,
};

/**
 * Three replicas on one thread, with in-memory storage and network, an empty state machine, and a
 * scheduler that makes no system calls.
 */
export interface Group {
  readonly leader: RaftNode<undefined>;
  close(): Promise<void>;
}

/** Opens a group and waits until its first node is the leader. */
export async function openGroup(): Promise<Group> {
  const ids = [1, 2, 3];
  const hub = new MemoryHub();
  const initialConfiguration = {
    voters: ids,
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
  };
  const nodes: RaftNode<undefined>[] = [];
  for (const id of ids) {
    const dependencies = {
      storage: new MemoryLog(),
      snapshots: new NoSnapshots(),
      network: hub.createNetwork(id),
      stateMachine: { ...emptyStateMachine },
      clock,
      scheduler,
      random,
    };
    nodes.push(await openRaftNode({ id, initialConfiguration }, dependencies));
  }
  const [leader] = nodes;
  if (leader === undefined) throw new Error("no node");
  leader.campaign();
  while (leader.leaderId !== 1 || leader.status().commitIndex === 0)
    await new Promise((next) => setImmediate(next));
  return {
    leader,
    close: async () => {
      for (const node of nodes) await node.close();
    },
  };
}

const command = new Uint8Array(0);

/** Runs `count` proposals, `inFlight` at a time. @returns Proposals per second. */
export async function proposalsPerSecond(
  group: Group,
  inFlight: number,
  count: number,
): Promise<number> {
  const { leader } = group;
  let left = count - inFlight;
  const startedAt = performance.now();
  await new Promise<void>((resolve, reject) => {
    let open = inFlight;
    const next = (): void => {
      if (left-- > 0) leader.propose(command).then(next, reject);
      else if (--open === 0) resolve();
    };
    for (let i = 0; i < inFlight; i++) leader.propose(command).then(next, reject);
  });
  return (count * 1_000) / (performance.now() - startedAt);
}
