import { aNumber, arrayOf, checkArgument, integer, optional } from "@octopii/common";
import type { NodeId, Random, Scheduler } from "@octopii/interfaces";
import type { Message, PeerNetwork } from "@octopii/raft";

/**
 * Injects network faults between one real node and its peers, for application tests. Faults apply
 * to Raft traffic in both directions, and faults set on both ends of a link add up. Omitting
 * `members` means all members. A later call replaces an earlier fault of the same kind for the same
 * members.
 */
export interface NetworkFaults {
  /** Drops each Raft message with this probability, from 0 to 1. */
  drop(probability: number, members?: readonly NodeId[]): void;
  /** Delays each Raft message by `delayMs`, in each direction. */
  delay(delayMs: number, members?: readonly NodeId[]): void;
  /**
   * Blocks Raft messages and snapshots, and stops this node from starting calls and transfers.
   * Connections stay open, so it does not affect clients, calls and transfers in progress, or those
   * started by a member that is not partitioned itself.
   */
  partition(members?: readonly NodeId[]): void;
  /** Removes all faults. */
  clear(members?: readonly NodeId[]): void;
  /** Returns the faults in effect between this node and `member`. */
  of(member: NodeId): LinkFaults;
}

/** The faults of one link. */
export interface LinkFaults {
  readonly drop: number;
  readonly delayMs: number;
  readonly isCut: boolean;
}

const none: LinkFaults = { drop: 0, delayMs: 0, isCut: false };

/** Creates an empty set of faults for one node: `createNode(options, { stateMachine, faults })`. */
export function createNetworkFaults(): NetworkFaults {
  let others = none;
  const links = new Map<NodeId, LinkFaults>();
  const of = (member: NodeId): LinkFaults => links.get(member) ?? others;
  function set(faults: Partial<LinkFaults>, members: readonly NodeId[] | undefined): void {
    checkArgument("NetworkFaults", "members", members, optional(arrayOf(integer(1))));
    if (members === undefined) others = { ...others, ...faults };
    for (const member of members ?? links.keys()) links.set(member, { ...of(member), ...faults });
  }
  return {
    drop(probability, members) {
      checkArgument("drop()", "probability", probability, aNumber);
      if (!(probability >= 0 && probability <= 1))
        throw new RangeError(`probability must be a number from 0 to 1, got ${probability}.`);
      set({ drop: probability }, members);
    },
    delay(delayMs, members) {
      checkArgument("delay()", "delayMs", delayMs, aNumber);
      if (!(delayMs >= 0 && Number.isFinite(delayMs)))
        throw new RangeError(`delayMs must be a finite number of at least 0, got ${delayMs}.`);
      set({ delayMs }, members);
    },
    partition: (members) => set({ isCut: true }, members),
    clear: (members) => set(none, members),
    of,
  };
}

/** Applies {@link NetworkFaults} to a peer network. */
export function injectFaults(
  network: PeerNetwork,
  faults: NetworkFaults,
  scheduler: Scheduler,
  random: Random,
): PeerNetwork {
  function applyFaults(
    member: NodeId,
    messages: readonly Message[],
    deliver: (messages: readonly Message[]) => void,
  ): void {
    const { drop, delayMs, isCut } = faults.of(member);
    if (isCut) return;
    const passed = drop === 0 ? messages : messages.filter(() => random.uint32() / 2 ** 32 >= drop);
    if (passed.length === 0) return;
    if (delayMs === 0) return deliver(passed);
    scheduler.setTimer(delayMs, () => {
      // A partition also drops messages that were already delayed.
      if (!faults.of(member).isCut) deliver(passed);
    });
  }

  async function* filterChunks(
    member: NodeId,
    chunks: AsyncIterable<Uint8Array>,
  ): AsyncGenerator<Uint8Array, void, void> {
    const check = (): void => {
      if (faults.of(member).isCut)
        throw new Error(`An injected partition separates this node from node ${member}.`);
    };
    check();
    for await (const chunk of chunks) {
      check();
      yield chunk;
    }
  }

  return {
    send: (to, messages) => applyFaults(to, messages, (passed) => network.send(to, passed)),
    sendSnapshot: (to, message, chunks, signal) =>
      network.sendSnapshot(to, message, filterChunks(to, chunks), signal),
    attach: (group, receiver) =>
      network.attach(group, {
        receive: (from, messages) =>
          applyFaults(from, messages, (passed) => receiver.receive(from, passed)),
        receiveSnapshot: (from, message, chunks) =>
          receiver.receiveSnapshot(from, message, filterChunks(from, chunks)),
        unreachable: (peer, isRefused) => receiver.unreachable(peer, isRefused),
      }),
  };
}

/** Observes each Raft message that a node sends or receives. A sent message may still be lost. */
export type MessageTap = (direction: "sent" | "received", message: Message) => void;

/** Wraps a network to pass every message to `tap`, without changing its timing. */
export function tapNetwork(network: PeerNetwork, tap: MessageTap): PeerNetwork {
  return {
    send: (to, messages) => {
      for (const message of messages) tap("sent", message);
      network.send(to, messages);
    },
    sendSnapshot: (to, message, chunks, signal) => {
      tap("sent", message);
      return network.sendSnapshot(to, message, chunks, signal);
    },
    attach: (group, receiver) =>
      network.attach(group, {
        receive: (from, messages) => {
          for (const message of messages) tap("received", message);
          receiver.receive(from, messages);
        },
        receiveSnapshot: (from, message, chunks) => {
          tap("received", message);
          return receiver.receiveSnapshot(from, message, chunks);
        },
        unreachable: (peer, isRefused) => receiver.unreachable(peer, isRefused),
      }),
  };
}
