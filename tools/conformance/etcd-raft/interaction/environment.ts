import { describeEnvelope } from "./describe.ts";
import { type Envelope, isLocal } from "./envelope.ts";
import { Printer } from "./printer.ts";
import { describeReady } from "./ready.ts";
import type { ScenarioNode } from "./scenario-node.ts";
import { ScriptedRandom } from "./scripted-random.ts";
import type { Thread } from "./storage-threads.ts";

/** A node whose incoming messages are delivered or dropped. */
export interface Recipient {
  readonly id: number;
  readonly drop: boolean;
}

/** The nodes of a scenario and the messages in flight between them. */
export class Environment {
  readonly printer: Printer = new Printer();
  /** Indexed by node id minus 1. */
  readonly #nodes: ScenarioNode[] = [];
  readonly #down = new Set<number>();
  readonly #randoms = new Map<number, ScriptedRandom>();
  /** In send order. */
  inFlight: Envelope[] = [];
  /** One side of a partition. Messages that cross it are dropped on delivery. */
  partition: ReadonlySet<number> = new Set();

  /** The running nodes. */
  get nodes(): readonly ScenarioNode[] {
    return this.#nodes.filter(({ id }) => !this.#down.has(id));
  }

  /** The number of nodes, including crashed ones. */
  get size(): number {
    return this.#nodes.length;
  }

  /** Adds a node, or replaces the node with the same id. */
  put(node: ScenarioNode): void {
    if (node.id < 1 || node.id > this.#nodes.length + 1)
      throw new Error(`node ids must be consecutive from 1, but got ${node.id}`);
    this.#nodes[node.id - 1] = node;
    this.#down.delete(node.id);
  }

  /** Marks a node as crashed and discards its local messages. @returns the node. */
  takeDown(id: number): ScenarioNode {
    const node = this.node(id);
    this.#down.add(id);
    this.inFlight = this.inFlight.filter((envelope) => envelope.to !== id || !isLocal(envelope));
    return node;
  }

  isDown(id: number): boolean {
    return this.#down.has(id);
  }

  /** @throws if the node does not exist or is down. */
  node(id: number): ScenarioNode {
    if (this.#down.has(id)) throw new Error(`node ${id} is down`);
    return this.nodeIncludingDown(id);
  }

  /** Returns a node even if it is down. */
  nodeIncludingDown(id: number): ScenarioNode {
    const node = this.#nodes[id - 1];
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  }

  /**
   * Returns a node's random source. It can be set up before the node exists, and survives restarts.
   */
  getRandom(id: number): ScriptedRandom {
    const random = this.#randoms.get(id) ?? new ScriptedRandom();
    this.#randoms.set(id, random);
    return random;
  }

  processReady(id: number): void {
    const messages = this.node(id).processReady((ready) =>
      this.printer.write(describeReady(ready)),
    );
    this.inFlight.push(...messages);
  }

  processThread(id: number, thread: Thread): void {
    const { threads } = this.node(id);
    if (!threads.hasWork(thread)) return this.printer.write(`no ${thread} work to perform`);
    const responses = threads.process(thread, (work) =>
      this.printer.line(`Processing:\n${describeEnvelope(work, false)}`),
    );
    this.printer.line("Responses:");
    for (const response of responses) this.printer.line(describeEnvelope(response));
    this.inFlight.push(...responses);
  }

  /**
   * @param type - etcd's message type, or empty for all. @returns the number delivered or dropped.
   */
  deliver(type: string, recipients: readonly Recipient[]): number {
    let count = 0;
    for (const { id, drop } of recipients) {
      const wanted = this.#waitingFor(id, type, drop);
      this.inFlight = this.inFlight.filter((envelope) => !wanted.has(envelope));
      for (const envelope of wanted) {
        const isLost = drop || this.#down.has(id) || this.#crossesPartition(envelope);
        this.printer.line(`${isLost ? "dropped: " : ""}${describeEnvelope(envelope)}`);
        const errorText = isLost ? null : this.node(id).receive(envelope);
        if (errorText !== null) this.printer.line(errorText);
      }
      count += wanted.size;
    }
    return count;
  }

  /** Returns the messages for a node. Local messages cannot be dropped. */
  #waitingFor(id: number, type: string, drop: boolean): Set<Envelope> {
    const isWanted = (envelope: Envelope): boolean =>
      envelope.to === id && (type === "" || envelope.type === type) && !(drop && isLocal(envelope));
    return new Set(this.inFlight.filter(isWanted));
  }

  #crossesPartition({ from, to }: Envelope): boolean {
    return (
      typeof from === "number" &&
      typeof to === "number" &&
      this.partition.has(from) !== this.partition.has(to)
    );
  }

  /** Processes Ready, messages and storage work until the given nodes are idle. */
  stabilize(ids: readonly number[]): void {
    for (let isDone = false; !isDone;) {
      isDone = true;
      const work = (id: number, what: string, run: () => void): void => {
        isDone = false;
        this.printer.line(`> ${id} ${what}`);
        this.printer.indented(run);
      };
      for (const id of ids) {
        if (this.node(id).hasReady) work(id, "handling Ready", () => this.processReady(id));
      }
      for (const id of ids) {
        if (this.#waitingFor(id, "", false).size === 0) continue;
        work(id, "receiving messages", () => this.deliver("", [{ id, drop: false }]));
      }
      for (const thread of ["append", "apply"] as const)
        for (const id of ids) {
          const { threads } = this.node(id);
          if (!threads.hasWork(thread)) continue;
          work(id, `processing ${thread} thread`, () => {
            while (threads.hasWork(thread)) this.processThread(id, thread);
          });
        }
    }
  }
}
