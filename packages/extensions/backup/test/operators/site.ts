import { noopLogger } from "@octopii/common";
import { createNode, type Node, type NodeOptions, type StateMachine } from "@octopii/core";
import type { Transport } from "@octopii/interfaces";
import type { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { asNode, getAddress, getSystem } from "@octopii/test-helpers/simulated-cluster";
import type { SimulatedProcess, World } from "@octopii/testing";
import { type ContinuousBackupOptions, continuousBackup } from "../../src/index.ts";

/** A machine whose state lists each command as `COMMAND@INDEX `, so a state shows its history. */
export function createJournal(onChange?: () => void) {
  let state = "";
  const machine: StateMachine = {
    apply(command, { index }) {
      state += `${Buffer.from(command)}@${index} `;
      onChange?.();
      return command;
    },
    query: (request) => request,
    snapshot: () => ({ chunks: [Buffer.from(state)] }),
    async restore(chunks) {
      state = "";
      for await (const chunk of chunks) state += Buffer.from(chunk);
      onChange?.();
    },
  };
  return { machine, getState: () => state };
}

/** Called at each start of a node. */
type GetOptions = (process: SimulatedProcess, id: number) => Partial<NodeOptions>;

/** A cluster on a network of its own. All sites have the same cluster name, IDs and addresses. */
export class Site {
  readonly name: string;
  readonly ids: readonly number[];
  readonly nodes = new Map<number, Node>();
  /** Each state that the cluster has had, with the time at which a node first reached it. */
  timeline = [{ at: 0, state: "" }];
  backup: Partial<ContinuousBackupOptions> = {};
  /** Whether nodes that start now see an empty directory in place of the destination. */
  isUnmounted = false;
  /** What the nodes that started without the share have used in its place. */
  readonly localDestinations: MemoryDestination[] = [];
  /** How many histories an operator has told this cluster to start in each destination. */
  claims = 0;
  readonly #world: World;
  readonly #getOptions: GetOptions;

  constructor(world: World, name: string, ids: readonly number[], getOptions: GetOptions) {
    this.#world = world;
    this.#getOptions = getOptions;
    this.name = name;
    this.ids = ids;
    for (const id of this.ids) world.process(`${this.name}-n${id}`, { identity: asNode(id) });
  }

  get state(): string {
    return this.timeline.at(-1)?.state ?? "";
  }

  get leader(): Node | undefined {
    return [...this.nodes.values()].find((node) => node.isLeader);
  }

  getStateAt(time: number): string {
    return this.timeline.findLast(({ at }) => at <= time)?.state ?? "";
  }

  getProcess(id: number): SimulatedProcess {
    const name = `${this.name}-n${id}`;
    return this.#world.processes().find((process) => process.name === name) as SimulatedProcess;
  }

  getOptions(id: number): NodeOptions {
    const members = this.ids.map((one) => ({ id: one, address: getAddress(one) }));
    const own = this.#getOptions(this.getProcess(id), id);
    return { id, cluster: "test", directory: "/data", members, tickMs: 200, ...own };
  }

  /** Starts a node, after cutting its power if it runs. A node that refuses to start stays down. */
  start(id: number): void {
    const process = this.getProcess(id).restart();
    let isStarted = false;
    const record = (): void => {
      const state = getState();
      if (isStarted && state.length > this.state.length)
        this.timeline.push({ at: this.#world.clock().wallTime(), state });
    };
    const { machine, getState } = createJournal(record);
    const node = createNode(this.getOptions(id), {
      ...getSystem(process),
      transport: this.#confine(process.transport),
      fileSystem: process.fileSystem,
      logger: noopLogger,
      stateMachine: machine,
      continuousBackup,
    });
    this.nodes.set(id, node);
    node.start().then(
      () => {
        isStarted = true;
        record();
      },
      () => this.nodes.delete(id),
    );
  }

  crash(id: number): void {
    this.getProcess(id).crash();
    this.nodes.delete(id);
  }

  #confine(transport: Transport): Transport {
    const localize = (address: string): string => address.replace(/^n/, `${this.name}-n`);
    return {
      connect: (address, options) => transport.connect(localize(address), options),
      listen: (options) => transport.listen({ ...options, address: localize(options.address) }),
      close: () => transport.close(),
    };
  }
}
