import {
  createNode,
  type Member,
  type MessageTap,
  type Node,
  type NodeEvent,
  type NodeOptions,
  type NodeStatus,
  type StateMachine,
} from "@octopii/core";
import type { FileSystem } from "@octopii/interfaces";
import type { Index, Message } from "@octopii/raft";
import type { IncomingOffer } from "@octopii/shipping-lane";
import type { DiskOptions, SeededRandom, SimulatedProcess, World } from "@octopii/testing";
import { withApply } from "../service/guarded-machine.js";

const clusterName = "simulated";

/** Where a member's files are on its simulated disk. */
export const dataDirectory = "/data";

/** Where its log is. */
export const logDirectory: string = `${dataDirectory}/log`;

const snapshotDirectory = `${dataDirectory}/snapshots`;

/** By when a node answers whoever did not say how long to wait. */
const requestTimeoutMs = 1_000;
/** By when a snapshot must have got on: longer, because some runs send them slowly. */
const snapshotStallMs = 3_000;
/** So small that what members send each other has many chunks, and waits for its turn. */
const shippingLane = {
  chunkBytes: 2_048,
  noProgressTimeoutMs: 1_000,
  maxSendingPerConnection: 2,
  maxReceivingPerPeer: 3,
};

/** Told what a member's node says, and when it cannot start. */
export interface MemberObserver {
  /** Only where the run is traced. */
  readonly onMessage?: MessageTap;
  /** What the member's node is to run in the place of a new state machine. */
  guarded(id: number, machine: StateMachine): StateMachine;
  /** The member's state machine has been given a command. */
  applied(id: number, command: Uint8Array, index: number): void;
  event(id: number, event: NodeEvent): void;
  sent(message: Message): void;
  /** The node is up; nothing has happened in it yet. */
  started(id: number, status: NodeStatus): void;
  startFailed(id: number, error: unknown): void;
  closeFailed(id: number, error: unknown): void;
  /** Somebody wants to send the member a file. */
  offered(id: number, offer: IncomingOffer): Promise<void>;
}

/** How a member's node is set up. */
export type MemberSetup = Omit<NodeOptions, "id" | "cluster" | "directory">;

/** In what a node differs from the one that the member is meant to run, and whom it tells. */
interface NodeDifferences {
  readonly listenAddress?: string;
  readonly fileSystem?: FileSystem;
  readonly stateMachine?: StateMachine;
  readonly onEvent?: (event: NodeEvent) => void;
  readonly onMessage?: MessageTap;
}

/** Why nobody may start a member's node: it left the cluster, its log is lost, or somebody is busy with its disk. */
export type OutOfService = "retired" | "damaged" | "held";

/** One member of a simulated cluster: a machine with a disk and a clock, and the node that runs on it at the moment. */
export class SimulatedMember {
  readonly id: number;
  readonly host: string;
  outOfService: OutOfService | null = null;
  /** Its node has stopped by itself, or could not start; its process is still there. */
  hasFailed = false;
  /** A node has come up on this disk: from then on its log must be there. */
  hasTakenPart = false;
  /** Disk faults that it has met, or may meet. */
  diskTrouble = 0;
  /** What faults make of its disk at the moment, the oldest first. */
  readonly diskConditions: Set<DiskOptions> = new Set();
  /** Told when its process dies. */
  readonly mourners: Set<() => void> = new Set();
  readonly #world: World;
  readonly #setup: MemberSetup;
  readonly #observer: MemberObserver;
  readonly #newStateMachine: () => StateMachine;
  #process: SimulatedProcess;
  #node: Node | null = null;
  #disturbedAt = 0;
  #flushesFailedAtBoot = 0;
  #stateMachine: StateMachine;
  /** A second machine that takes itself for this member; `#intruder` while it runs. */
  #twin: SimulatedProcess | null = null;
  #intruder: SimulatedProcess | null = null;

  constructor(
    id: number,
    world: World,
    setup: MemberSetup,
    newStateMachine: () => StateMachine,
    observer: MemberObserver,
  ) {
    this.id = id;
    this.host = hostOf(id);
    this.#world = world;
    this.#setup = setup;
    this.#observer = observer;
    this.#newStateMachine = newStateMachine;
    this.#stateMachine = newStateMachine();
    this.#process = world.process(this.host, {
      identity: { name: this.host, cluster: clusterName, nodeId: id },
    });
  }

  get process(): SimulatedProcess {
    return this.#process;
  }

  get address(): string {
    return addressOf(this.id);
  }

  /** The node, if its process lives; it may still be starting. */
  get node(): Node | null {
    return this.#process.state === "dead" ? null : this.#node;
  }

  get stateMachine(): StateMachine {
    return this.#stateMachine;
  }

  /**
   * The file of its newest snapshot of the entry at `index`; null if there is none any more, or if the disk has put a write elsewhere: then the file
   * need not hold what the node wrote, and whoever reads it learns so from its checksums.
   */
  snapshotOf(index: Index): Uint8Array | null {
    const { disk } = this.#process;
    if (disk.silentFaults.struck.misdirect > 0) return null;
    const beginning = `0-${String(index).padStart(16, "0")}-`;
    const name = disk
      .namesIn(snapshotDirectory)
      .findLast((one) => one.startsWith(beginning) && one.endsWith(".snapshot"));
    return name === undefined ? null : disk.readCached(`${snapshotDirectory}/${name}`);
  }

  /** Whether there is a node that runs, or is on its way. */
  get isUp(): boolean {
    return this.node !== null && !this.hasFailed;
  }

  /** Whether its node has come up, and not stopped since. */
  get isStarted(): boolean {
    return this.isUp && this.node?.status().role !== "stopped";
  }

  /** Whether the process has run without a crash, a pause or a restart since the virtual time `since`. */
  undisturbedSince(since: number): boolean {
    return this.#process.state === "running" && this.#disturbedAt < since;
  }

  /** Notes that something was done to the process. */
  disturb(): void {
    this.#disturbedAt = this.#world.now();
  }

  /** The machine's clock runs fast or slow from now on. */
  skew(random: SeededRandom, maxPartsPerMillion: number): void {
    this.#process.setClockRate(random.between(-maxPartsPerMillion, maxPartsPerMillion));
  }

  /** The power fails. @param unsynced - what becomes of what was not synced. */
  crash(unsynced: "seed" | "lose" = "seed"): void {
    this.#end();
    this.#flushesFailedAtBoot = this.#process.disk.faults.struck.syncDirectory ?? 0;
    this.#process.crash({ unsynced });
  }

  /** The process dies; its machine lives on, unless it has to be booted anew. */
  kill(): void {
    if (this.#mustReboot) return this.crash();
    this.#end();
    this.#process.kill();
    // A flush that was under way may have failed only now.
    if (this.#mustReboot) this.crash();
  }

  /**
   * Where the names of files could not be made durable, a journal has given up: until the machine is booted anew, what its files show is
   * not what its disk holds, and no process on it can tell.
   */
  get #mustReboot(): boolean {
    return (this.#process.disk.faults.struck.syncDirectory ?? 0) > this.#flushesFailedAtBoot;
  }

  /** Closes the node as an operator would, then ends its process. */
  leave(): void {
    const { node } = this;
    const process = this.#process;
    this.disturb();
    if (node === null) return this.kill();
    void node.close().then(
      () => {
        if (process === this.#process) this.kill();
      },
      (error: unknown) => this.#observer.closeFailed(this.id, error),
    );
  }

  /** Starts a node in a fresh process, on what the disk holds; unless it is out of service, or its process lives. */
  start(): void {
    if (this.outOfService !== null || (this.#node !== null && this.#process.state !== "dead"))
      return;
    this.disturb();
    if (this.#process.state === "dead") this.#process = this.#process.restart();
    const process = this.#process;
    this.hasFailed = false;
    this.#stateMachine = this.#newStateMachine();
    const stateMachine = this.#watched(this.#observer.guarded(this.id, this.#stateMachine));
    const onEvent = (event: NodeEvent): void => this.#observer.event(this.id, event);
    const onMessage: MessageTap = (direction, message) => {
      this.#observer.onMessage?.(direction, message);
      if (direction === "sent" && process.state !== "dead") this.#observer.sent(message);
    };
    const node = this.#make(process, { stateMachine, onEvent, onMessage });
    this.#node = node;
    node.start().then(
      () => {
        this.hasTakenPart = true;
        this.#observer.started(this.id, node.status());
      },
      (error: unknown) => {
        // What a dead process would have said, nobody hears.
        if (process.state !== "dead") this.#observer.startFailed(this.id, error);
      },
    );
    this.#world.note(this.host, "member:start", this.#process.incarnation);
  }

  /**
   * Tries to start a node that must be refused, on what the disk holds, while the member is out of service.
   * @param settled - told how it went, unless the process dies before. Null: it started.
   */
  tryStart(settled: (error: unknown) => void): void {
    if (this.#process.state === "dead") this.#process = this.#process.restart();
    this.#node = null;
    this.#watch(this.#make(this.#process, {}), settled);
  }

  /**
   * Makes a node of this member's id that is not the member any more, or never was: the observer hears nothing of it.
   * @param host - its own machine, whose process must be dead; or a new one with an empty disk.
   */
  impostor(
    host: string,
    onEvent: (event: NodeEvent) => void,
  ): { node: Node; process: SimulatedProcess } {
    if (host === this.host) {
      this.#process = this.#process.restart();
      this.#node = null;
    }
    const identity = { name: this.host, cluster: clusterName, nodeId: this.id };
    const process = host === this.host ? this.#process : this.#world.process(host, { identity });
    return { node: this.#make(process, { onEvent, listenAddress: `${host}:7000` }), process };
  }

  /** Starts a second node of this name, on another machine that has this one's disk mounted. As {@link tryStart}. */
  duplicate(settled: (error: unknown) => void): void {
    const identity = { name: this.host, cluster: clusterName, nodeId: this.id };
    const intruder =
      this.#twin?.restart() ?? this.#world.process(`${this.host}-twin`, { identity });
    this.#twin = intruder;
    this.#intruder = intruder;
    const files = intruder.mount(this.#process.disk);
    const finish = (error: unknown): void => {
      if (this.#intruder !== intruder) return;
      this.#endIntruder();
      settled(error);
    };
    const node = this.#make(intruder, {
      fileSystem: files,
      listenAddress: `${intruder.name}:7000`,
    });
    this.#watch(node, finish);
  }

  /** The state machine, with an `apply` that tells the observer: sessions keep from it what they have applied before. */
  #watched(machine: StateMachine): StateMachine {
    return withApply(machine, (command, context) => {
      try {
        return machine.apply(command, context);
      } finally {
        this.#observer.applied(this.id, command, context.index);
      }
    });
  }

  #watch(node: Node, settled: (error: unknown) => void): void {
    node.start().then(
      () => settled(null),
      (error: unknown) => settled(error),
    );
  }

  #end(): void {
    for (const mourn of this.mourners) mourn();
    this.disturb();
    this.#process.disk.silentFaults.clear();
    // Two nodes on one disk exclude each other while both live, and that is all that is promised.
    this.#endIntruder();
  }

  #endIntruder(): void {
    this.#intruder?.kill();
    this.#intruder = null;
  }

  #make(process: SimulatedProcess, differing: NodeDifferences): Node {
    const { stateMachine = this.#newStateMachine(), onEvent = () => undefined } = differing;
    const { clock, scheduler, random, transport } = process;
    const fileSystem = differing.fileSystem ?? process.fileSystem;
    const timing = {
      requestTimeoutMs,
      snapshotStallMs,
      snapshotFlushMs: snapshotStallMs,
      shippingLane,
    };
    const onOffer = (offer: IncomingOffer): Promise<void> => this.#observer.offered(this.id, offer);
    const listenAddress = differing.listenAddress ?? this.address;
    const { onMessage = this.#observer.onMessage } = differing;
    return createNode(
      {
        ...timing,
        ...this.#setup,
        listenAddress,
        id: this.id,
        cluster: clusterName,
        directory: dataDirectory,
      },
      {
        stateMachine,
        clock,
        scheduler,
        random,
        fileSystem,
        transport,
        onEvent,
        onOffer,
        ...(onMessage && { onMessage }),
      },
    );
  }
}

/** The name of a member's machine. */
export function hostOf(id: number): string {
  return `n${id}`;
}

/** Where a member listens. */
export function addressOf(id: number): string {
  return `${hostOf(id)}:7000`;
}

/** The founding members of a cluster of `count`. */
export function foundingMembers(count: number): Member[] {
  return Array.from({ length: count }, (_, i) => ({ id: i + 1, address: addressOf(i + 1) }));
}
