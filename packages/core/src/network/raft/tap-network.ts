import type { Message, PeerNetwork } from "@octopii/raft";

/** Observes each Raft message that a node sends or receives. A sent message may still be lost. */
export type MessageTap = (direction: "sent" | "received", message: Message) => void;

/** Wraps a network to pass every message to `tap`, without changing its timing. */
export function tapNetwork(network: PeerNetwork, tap: MessageTap): PeerNetwork {
  return {
    send: (to, messages) => {
      for (const message of messages) tap("sent", message);
      network.send(to, messages);
    },
    isConnected: (peer) => network.isConnected?.(peer) ?? true,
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
