import type { Message, PeerNetwork } from "@octopii/raft";

/** Sees a message of Raft's as the node hands it to the network, which may lose it, or as it is given one. */
export type MessageTap = (direction: "sent" | "received", message: Message) => void;

/** The same network, at the same pace, with somebody looking on. */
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
        unreachable: (peer) => receiver.unreachable(peer),
      }),
  };
}
