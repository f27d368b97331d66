import type { NodeId, Random, Scheduler } from "@octopii/interfaces";
import type { Message, PeerNetwork, PeerReceiver } from "@octopii/raft";

/**
 * Faults between one node and the others, for tests of your own on real nodes: what its Raft sends and receives passes through here. Where
 * both ends of a link have faults, they add up. Members that are not named are all of them; a later call replaces an earlier one for the same
 * members and kind of fault.
 */
export interface NetworkFaults {
  /** Loses each of Raft's messages with this probability, from 0 to 1. */
  drop(probability: number, members?: readonly NodeId[]): void;
  /** Holds each of Raft's messages back for so long, in each direction. */
  delay(delayMs: number, members?: readonly NodeId[]): void;
  /**
   * Cuts the node off: neither Raft's messages nor snapshots pass, and no call or transfer of this node's begins. Connections stay open, so it does
   * not stop clients, calls and transfers under way, or those that another member begins, unless that is partitioned too.
   */
  partition(members?: readonly NodeId[]): void;
  /** Ends all faults. */
  clear(members?: readonly NodeId[]): void;
  /** What is in effect between the node and a member. */
  of(member: NodeId): LinkFaults;
}

/** The faults of one link. */
export interface LinkFaults {
  readonly drop: number;
  readonly delayMs: number;
  readonly isCut: boolean;
}

const none: LinkFaults = { drop: 0, delayMs: 0, isCut: false };

/** Makes faults for one node, none of them in effect: `createNode(options, { stateMachine, faults })`. */
export function createNetworkFaults(): NetworkFaults {
  return new FaultTable();
}

class FaultTable implements NetworkFaults {
  #others: LinkFaults = none;
  readonly #links = new Map<NodeId, LinkFaults>();

  drop(probability: number, members?: readonly NodeId[]): void {
    if (!(probability >= 0 && probability <= 1))
      throw new RangeError(`A probability is a number from 0 to 1, not ${String(probability)}.`);
    this.#set({ drop: probability }, members);
  }

  delay(delayMs: number, members?: readonly NodeId[]): void {
    if (!(delayMs >= 0 && Number.isFinite(delayMs)))
      throw new RangeError(`A delay is a number of milliseconds, not ${String(delayMs)}.`);
    this.#set({ delayMs }, members);
  }

  partition(members?: readonly NodeId[]): void {
    this.#set({ isCut: true }, members);
  }

  clear(members?: readonly NodeId[]): void {
    this.#set(none, members);
  }

  of(member: NodeId): LinkFaults {
    return this.#links.get(member) ?? this.#others;
  }

  #set(faults: Partial<LinkFaults>, members: readonly NodeId[] | undefined): void {
    if (members === undefined) {
      this.#others = { ...this.#others, ...faults };
      for (const [member, known] of this.#links) this.#links.set(member, { ...known, ...faults });
    } else for (const member of members) this.#links.set(member, { ...this.of(member), ...faults });
  }
}

/** A network with faults. */
export class FaultyNetwork implements PeerNetwork {
  readonly #network: PeerNetwork;
  readonly #faults: NetworkFaults;
  readonly #scheduler: Scheduler;
  readonly #random: Random;

  constructor(network: PeerNetwork, faults: NetworkFaults, scheduler: Scheduler, random: Random) {
    this.#network = network;
    this.#faults = faults;
    this.#scheduler = scheduler;
    this.#random = random;
  }

  send(to: NodeId, messages: readonly Message[]): void {
    this.#pass(to, messages, (passed) => this.#network.send(to, passed));
  }

  async sendSnapshot(
    to: NodeId,
    message: Parameters<PeerNetwork["sendSnapshot"]>[1],
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void> {
    await this.#network.sendSnapshot(to, message, this.#passing(to, chunks), signal);
  }

  attach(group: number, receiver: PeerReceiver): () => void {
    return this.#network.attach(group, {
      receive: (from, messages) =>
        this.#pass(from, messages, (passed) => receiver.receive(from, passed)),
      receiveSnapshot: (from, message, chunks) =>
        receiver.receiveSnapshot(from, message, this.#passing(from, chunks)),
      unreachable: (peer) => receiver.unreachable(peer),
    });
  }

  #pass(
    member: NodeId,
    messages: readonly Message[],
    deliver: (messages: readonly Message[]) => void,
  ): void {
    const { drop, delayMs, isCut } = this.#faults.of(member);
    if (isCut) return;
    const passed =
      drop === 0 ? messages : messages.filter(() => this.#random.uint32() / 2 ** 32 >= drop);
    if (passed.length === 0) return;
    if (delayMs === 0) return deliver(passed);
    this.#scheduler.setTimer(delayMs, () => {
      // Cut meanwhile: what was on its way is lost, too.
      if (!this.#faults.of(member).isCut) deliver(passed);
    });
  }

  async *#passing(
    member: NodeId,
    chunks: AsyncIterable<Uint8Array>,
  ): AsyncGenerator<Uint8Array, void, void> {
    const check = (): void => {
      if (this.#faults.of(member).isCut)
        throw new Error(
          `A partition that a test has made lies between this node and node ${member}.`,
        );
    };
    check();
    for await (const chunk of chunks) {
      check();
      yield chunk;
    }
  }
}
