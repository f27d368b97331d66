import type {
  Clock,
  Connection,
  ConnectionClose,
  Logger,
  NodeId,
  Random,
  Scheduler,
  Transport,
} from "@octopii/interfaces";
import type { Message } from "@octopii/raft";
import { type MemberAddress, Peers } from "../../src/network/peers/peers.ts";
import { createEmptyKnownPeers } from "./scripted-connection.ts";

const noop = (): void => undefined;
const noopLogger: Logger = {
  trace: noop,
  debug: noop,
  info: noop,
  warn: noop,
  error: noop,
};

/** The dependencies of a {@link TestPeer}. */
export interface TestPeerDependencies {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
}

/** The local end of an open connection. */
export interface ConnectionEnd {
  readonly dialed: boolean;
  readonly peer: NodeId | null;
}

/** The network layer of one member. Records its connections and messages. */
export class TestPeer {
  readonly id: NodeId;
  readonly openConnections = new Map<Connection, ConnectionEnd>();
  readonly closes: (ConnectionClose & ConnectionEnd)[] = [];
  /** The sequence numbers received from each member, in order. */
  readonly received = new Map<NodeId, number[]>();
  readonly sent = new Map<NodeId, number[]>();
  /** The peers that were reported as unreachable. */
  readonly unreachable: NodeId[] = [];
  readonly #transport: Transport;
  readonly #peers: Peers;
  #count = 0;

  constructor(id: NodeId, dependencies: TestPeerDependencies) {
    this.id = id;
    this.#transport = dependencies.transport;
    const transport: Transport = {
      listen: (options) => dependencies.transport.listen(options),
      close: () => dependencies.transport.close(),
      connect: async (address, options) => {
        const connection = await dependencies.transport.connect(address, options);
        this.#track(connection, true);
        return connection;
      },
    };
    const backoff = { minMs: 20, maxMs: 500 };
    const linkDependencies = { ...dependencies, transport, backoff, logger: noopLogger };
    const size = 1024 * 1024;
    const limits = { maxFrameBytes: size, maxBatchBytes: size, maxQueuedBytes: size };
    const owner = { admit: () => true, acceptStream: () => false };

    this.#peers = new Peers({ cluster: "test", id }, owner, linkDependencies, limits);
    this.#peers.network.attach(0, {
      receive: (from, messages) => {
        for (const message of messages)
          if (message.type === "ReadIndex") push(this.received, from, message.requestId);
      },
      receiveSnapshot: () => Promise.reject(new Error("unexpected snapshot")),
      unreachable: (peer) => this.unreachable.push(peer),
    });
    this.#peers.start(createEmptyKnownPeers());
  }

  async listen(address: string): Promise<string> {
    const listener = await this.#transport.listen({
      address,
      onConnection: (connection) => {
        this.#track(connection, false);
        this.#peers.accept(connection);
      },
    });
    return listener.address;
  }

  /** Sets the members, which dials all of them. */
  setMembers(members: readonly MemberAddress[]): void {
    this.#peers.setMembers(members);
  }

  /** Sends the next sequence number to a member, if it is connected. */
  sendNext(to: NodeId): void {
    if (this.#peers.connectionTo(to) === null) return;
    this.#count += 1;
    push(this.sent, to, this.#count);
    const message: Message = {
      type: "ReadIndex",
      group: 0,
      from: this.id,
      to,
      term: 1,
      requestId: this.#count,
      lease: false,
    };
    this.#peers.network.send(to, [message]);
  }

  connectionTo(id: NodeId): Connection | null {
    return this.#peers.connectionTo(id);
  }

  close(): void {
    this.#peers.close();
  }

  #track(connection: Connection, dialed: boolean): void {
    const end: ConnectionEnd = { dialed, peer: connection.peer.nodeId };
    this.openConnections.set(connection, end);
    void connection.closed.then((close) => {
      this.openConnections.delete(connection);
      this.closes.push({ ...close, ...end });
    });
  }
}

function push(lists: Map<NodeId, number[]>, key: NodeId, value: number): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

/** Checks that each pair of members shares exactly one connection, and returns the violations. */
export function findConnectionProblems(testPeers: readonly TestPeer[]): string[] {
  const problems: string[] = [];
  for (const one of testPeers) {
    for (const other of testPeers) {
      if (one === other) continue;
      const ends = [...one.openConnections].filter(([, end]) => end.peer === other.id);
      const [end] = ends;
      if (end === undefined || ends.length !== 1)
        problems.push(`${one.id} has ${ends.length} connections with ${other.id}`);
      else if (one.connectionTo(other.id) !== end[0])
        problems.push(`${one.id} does not use its connection with ${other.id}`);
      const dialers = [one, other].filter((side) =>
        [...side.openConnections.values()].some(
          ({ dialed, peer }) => dialed && isOneOf(peer, one, other),
        ),
      );
      if (dialers.length !== 1)
        problems.push(`${dialers.length} sides of ${one.id} and ${other.id} have dialed`);
    }
  }
  return problems;
}

const isOneOf = (id: NodeId | null, ...testPeers: readonly TestPeer[]): boolean =>
  testPeers.some((one) => one.id === id);
