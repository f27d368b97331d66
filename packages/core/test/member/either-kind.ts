import { noopLogger } from "@octopii/common";
import { type OpenLog, recoverRaftServer, startRaftServer } from "@octopii/raft-server";
import { asNode, getAddress } from "@octopii/test-helpers/simulated-cluster";
import { createSimulation, type SimulatedProcess } from "@octopii/testing";
import {
  createNode,
  type NodeDependencies,
  recoverCluster,
  restoreBackup,
} from "../../src/index.ts";

export const kinds = ["startRaftServer", "createNode"] as const;
export type Kind = (typeof kinds)[number];

/** What both kinds of node can do. The state is the number of commands. */
interface Running {
  isLeader(): boolean;
  isRecovering(): boolean;
  isStopped(): boolean;
  seesOtherCluster(): boolean;
  seesDuplicate(): boolean;
  getVoteWait(id: number): string | undefined;
  move(id: number, address: string): Promise<unknown>;
  transfer(id: number): Promise<unknown>;
  increment(): Promise<number | undefined>;
  add(id: number): Promise<unknown>;
  remove(id: number): Promise<unknown>;
  snapshot(): Promise<unknown>;
  /** Only core has backups. */
  backup?(path: string): Promise<unknown>;
  close(): Promise<void>;
}

const command = (): Uint8Array => Buffer.from("increment");
const logSegmentBytes = 65_536;

const createOptions = (id: number, listed: readonly number[], join: boolean) => ({
  cluster: "test",
  id,
  directory: "/data",
  members: listed.map((one) => ({ id: one, address: getAddress(one) })),
  join,
  trailingEntries: 0,
});

type Options = ReturnType<typeof createOptions> & { readonly bootstrap?: boolean };
type System = Required<
  Pick<
    NodeDependencies,
    "fileSystem" | "clock" | "scheduler" | "random" | "transport" | "logger" | "openLog"
  >
>;

/** The storage of a counter. */
export interface State {
  count: number;
  readonly reset?: () => void;
  readonly onSnapshot?: () => void;
}

const createSnapshots = (state: State) => ({
  ...(state.reset && { reset: state.reset }),
  async *snapshot() {
    state.onSnapshot?.();
    yield Uint8Array.of(state.count);
  },
  async restore(chunks: AsyncIterable<Uint8Array>) {
    for await (const chunk of chunks) state.count = chunk[0] ?? state.count;
  },
});

async function startServer(options: Options, system: System, state: State): Promise<Running> {
  const apply = (commands: readonly unknown[]) => commands.map(() => ++state.count);
  const stateMachine = { ...createSnapshots(state), apply };
  const server = await startRaftServer(
    { ...options, logSegmentBytes },
    { ...system, stateMachine },
  );
  const { node } = server;
  return {
    isLeader: () => node.leaderId === options.id,
    isRecovering: () => server.isRecovering,
    isStopped: () => node.stoppedBy !== null,
    seesOtherCluster: () => server.otherClusterNodes.length > 0,
    seesDuplicate: () => server.duplicateNodes.length > 0,
    getVoteWait: (id) => node.status().progress.find((one) => one.id === id)?.voteWaitsFor,
    move: (id, address) => server.updateAddress(id, address),
    transfer: (id) => node.transferLeadership(id),
    increment: () => node.propose(command()),
    add: (id) => server.addVoter(id, getAddress(id)),
    remove: (id) => node.removeMember(id),
    snapshot: () => node.snapshot(),
    close: server.close,
  };
}

async function startCoreNode(options: Options, system: System, state: State): Promise<Running> {
  const stateMachine = {
    ...createSnapshots(state),
    apply: () => Uint8Array.of(++state.count),
    query: () => Uint8Array.of(state.count),
  };
  const node = createNode({ ...options, tuning: { logSegmentBytes } }, { ...system, stateMachine });
  await node.start();
  return {
    isLeader: () => node.isLeader,
    isRecovering: () => node.status().isRecovering,
    isStopped: () => node.status().role === "stopped",
    seesOtherCluster: () => node.status().alarms.some(({ type }) => type === "otherCluster"),
    seesDuplicate: () => node.status().alarms.some(({ type }) => type === "duplicateNode"),
    getVoteWait: (id) => node.status().members.find((one) => one.id === id)?.pendingVote?.waitsFor,
    move: (id, address) => node.updateAddress(id, address),
    transfer: (id) => node.transferLeadership(id),
    increment: async () => (await node.propose(command()))[0],
    add: (id) => node.addVoter(id, getAddress(id)),
    remove: (id) => node.remove(id),
    snapshot: () => node.snapshot(),
    backup: (path) => node.backup(path),
    close: () => node.close(),
  };
}

/** Runs standalone servers or nodes of core behind one interface, so that one test covers both. */
export function createMembers(kind: Kind, createLog?: (process: SimulatedProcess) => OpenLog) {
  const world = createSimulation({ seed: 1 });
  const openState = (_id: number): State => ({ count: 0 });
  const onInfo = (_message: string): void => undefined;
  const settings = { kind, createLog, bootstrap: true, openState, onInfo };
  const processes = new Map<number, SimulatedProcess>();
  const running = new Map<number, Running>();
  /** The addresses that lead to another one, as after a change in DNS. */
  const redirects = new Map<string, string>();
  const logs: string[] = [];
  const run = <T>(promise: Promise<T>) => world.runUntilSettled(promise, { withinMs: 60_000 });
  const node = (id: number) => running.get(id) as Running;
  const disk = (id: number) => (processes.get(id) as SimulatedProcess).disk;

  function crash(id: number): void {
    if (processes.get(id)?.state === "running") processes.get(id)?.crash();
    running.delete(id);
  }
  function reboot(id: number, nodeId = id): System {
    crash(id);
    const host =
      processes.get(id)?.restart() ?? world.process(`n${id}`, { identity: asNode(nodeId) });
    processes.set(id, host);
    const log = (_: object, message: string): void => void logs.push(`${id} ${message}`);
    const info = (_: object, message: string): void => settings.onInfo(message);
    const logger = { ...noopLogger, info, warn: log, error: log };
    const { fileSystem, clock, scheduler, random } = host;
    const transport: System["transport"] = {
      connect: (address, options) =>
        host.transport.connect(redirects.get(address) ?? address, options),
      listen: (options) => host.transport.listen(options),
      close: () => host.transport.close(),
    };
    const openLog = settings.createLog?.(host);
    return { fileSystem, clock, scheduler, random, transport, logger, openLog };
  }
  /** Starts a node, after a power failure if it is running. */
  async function start(id: number, listed = [1, 2, 3], join = false): Promise<void> {
    const open = settings.kind === "createNode" ? startCoreNode : startServer;
    const options = { ...createOptions(id, listed, join), bootstrap: settings.bootstrap };
    running.set(id, await run(open(options, reboot(id), settings.openState(id))));
  }
  /** Starts node `id` on the machine `host`, by whose number the other functions then know it. */
  async function startOn(
    host: number,
    id: number,
    members = createOptions(id, [1, 2, 3], false).members,
  ): Promise<void> {
    const open = settings.kind === "createNode" ? startCoreNode : startServer;
    const options = { ...createOptions(id, [], false), members, listenAddress: getAddress(host) };
    running.set(host, await run(open(options, reboot(host, id), settings.openState(host))));
  }
  /** Stops a node, and copies its disk to the new machine `host`. */
  function clone(id: number, host: number): void {
    crash(id);
    reboot(host, id);
    crash(host);
    disk(host).restore(disk(id).durableImage());
  }
  function recover(id: number) {
    const { transport: _, ...system } = reboot(id);
    if (kind === "createNode") return run(recoverCluster(createOptions(id, [id], false), system));
    return run(recoverRaftServer({ cluster: "test", id, directory: "/data" }, system));
  }
  /** Replaces a node's disk with one that is restored from `backup`. */
  function restore(id: number, backup: Uint8Array) {
    crash(id);
    disk(id).restore(new Map([["/in.backup", backup]]));
    const { transport: _, ...system } = reboot(id);
    return run(restoreBackup("/in.backup", createOptions(id, [1, 2, 3], false), system));
  }
  async function findLeaders(): Promise<number[]> {
    await world.runFor(8_000);
    return [...running.keys()].filter((id) => node(id).isLeader());
  }
  /** Writes once on every leader, and returns the counts that they acknowledge. */
  async function write(): Promise<unknown[]> {
    const leaders = await findLeaders();
    return run(Promise.all(leaders.map((id) => node(id).increment())));
  }
  function wipe(id: number): void {
    crash(id);
    disk(id).restore(new Map());
  }
  /** Flips a byte in the first command of a node's log. */
  function corrupt(id: number): void {
    crash(id);
    for (const [path, bytes] of disk(id).durableImage()) {
      const at = Buffer.from(bytes).indexOf("increment");
      if (at >= 0 && !path.includes("quarantine")) disk(id).flipByte(path, at);
    }
  }
  const faults = { crash, wipe, restore, corrupt, startOn, clone, redirects };
  return { world, settings, logs, run, node, disk, start, recover, findLeaders, write, ...faults };
}
