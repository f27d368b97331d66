import type {
  KeyValueStore,
  NodeOptions,
  QueryOptions,
  Replicated,
} from "../../../packages/core/src/index.ts";
import { keyValueStore } from "../../../packages/core/src/index.ts";
import { tapNetwork } from "../../../packages/core/src/network/network-faults.ts";
import { toCallerError } from "../../../packages/core/src/protocol/error-mapping.ts";
import { CoreError } from "../../../packages/core/src/types/errors.ts";
import {
  type Configuration,
  listMembers,
  type StateMachine as RaftStateMachine,
} from "../../../packages/raft/src/index.ts";
import {
  type RaftServer,
  type RaftServerDependencies,
  startRaftServer,
} from "../../../packages/raft-server/src/index.ts";
import type { Calls } from "../../../packages/testkit/simulator/src/cluster/calls.ts";
import type {
  HostDependencies,
  HostedNode,
  ServiceHost,
} from "../../../packages/testkit/simulator/src/cluster/service-host.ts";
import type {
  ListedMember,
  SimulatedNode,
  SimulatedStatus,
} from "../../../packages/testkit/simulator/src/cluster/simulated-node.ts";

/** Runs the key-value state machine on `startRaftServer`, without a node of core. */
export const standaloneServerHost: ServiceHost = {
  createNode: (options, dependencies, observe) =>
    new StandaloneServer(options, dependencies, observe(keyValueStore()) as KeyValueStore),
};

type Dependencies = HostDependencies & Pick<RaftServerDependencies<Uint8Array>, "wrapNetwork">;
type Server = RaftServer<Uint8Array>;

/** Without a timeout, a promotion waits for as long as the learner makes progress. */
const catchUpLimit = { timeoutMs: 1_000 };

const stoppedStatus: SimulatedStatus = {
  role: "stopped",
  term: 0,
  leaderId: 0,
  lastIndex: 0,
  commitIndex: 0,
  appliedIndex: 0,
  isRecovering: false,
  members: [],
};

/**
 * Presents a server to the faults and oracles. It only translates names and errors: a retry or a
 * check here could hide a weakness that the server's users would have.
 */
export class StandaloneServer implements HostedNode, SimulatedNode, Replicated {
  readonly cluster: SimulatedNode = this;
  readonly #options: NodeOptions;
  readonly #dependencies: Dependencies;
  readonly #machine: KeyValueStore;
  #starting: Promise<Server> | null = null;
  #server: Server | null = null;
  #isClosing = false;

  constructor(options: NodeOptions, dependencies: Dependencies, machine: KeyValueStore) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#machine = machine;
  }

  async start(): Promise<void> {
    const { onMessage, onOffer: _onOffer, ...dependencies } = this.#dependencies;
    this.#starting = startRaftServer(toServerOptions(this.#options), {
      ...dependencies,
      stateMachine: toRaftStateMachine(this.#machine),
      wrapNetwork: (network) => {
        const wrapped = dependencies.wrapNetwork?.(network) ?? network;
        return onMessage ? tapNetwork(wrapped, onMessage) : wrapped;
      },
    });
    this.#server = await this.#starting;
  }

  async close(): Promise<void> {
    // `start()` reports its own failure, which leaves nothing open.
    const server = await this.#starting?.catch(() => null);
    this.#isClosing = true;
    await server?.close();
  }

  get isLeader(): boolean {
    return this.status().role === "leader";
  }

  get clusterId(): number {
    return this.#server?.clusterId ?? 0;
  }

  status(): SimulatedStatus {
    const server = this.#server;
    if (server === null) return stoppedStatus;
    const status = server.node.status();
    const members = listMembers(status.configuration).map((id) => ({
      id,
      address: server.getAddress(id),
      membership: getMembership(status.configuration, id),
      matchIndex: status.progress.find((peer) => peer.id === id)?.matchIndex ?? null,
    }));
    const isStopped = this.#isClosing || server.node.stoppedBy !== null;
    const role = isStopped ? "stopped" : status.role;
    return { ...status, role, term: status.currentTerm, members };
  }

  track(calls: Calls): Replicated {
    return calls.track(this);
  }

  propose(command: Uint8Array): Promise<Uint8Array> {
    return this.#call(({ node }) => node.propose(command));
  }

  /** A server has no stale reads, so those are linearizable too. */
  async query(request: Uint8Array, options?: QueryOptions): Promise<Uint8Array> {
    await this.#call(({ node }) => node.readIndex({ lease: options?.consistency === "lease" }));
    return this.#machine.query(request);
  }

  campaign(): void {
    try {
      this.#server?.node.campaign();
    } catch (error) {
      throw toCallerError(error);
    }
  }

  expectLeaderPause(pause: { leaderId: number; term: number; durationMs: number }): boolean {
    return this.#server?.node.expectLeaderPause(pause) ?? false;
  }

  async snapshot(): Promise<number> {
    const { index } = await this.#call(({ node }) => node.snapshot());
    return index;
  }

  addLearner(id: number, address: string): Promise<void> {
    return this.#call((server) => server.addLearner(id, address));
  }

  addVoter(id: number, address: string): Promise<void> {
    return this.#call((server) => server.addVoter(id, address, catchUpLimit));
  }

  replaceMember(oldId: number, newId: number, address: string): Promise<void> {
    return this.#call((server) => server.replaceMember(oldId, newId, address, catchUpLimit));
  }

  async demote(id: number): Promise<void> {
    await this.#call(({ node }) => node.addLearner(id, { membersOnly: true }));
  }

  async remove(id: number): Promise<void> {
    await this.#call(({ node }) => node.removeMember(id));
  }

  transferLeadership(id: number): Promise<void> {
    return this.#call(({ node }) => node.transferLeadership(id));
  }

  async #call<Result>(send: (server: Server) => Promise<Result>): Promise<Result> {
    if (this.#server === null)
      throw new CoreError("OCTOPII_CLOSED", "The server has not started.", { outcome: "failed" });
    try {
      return await send(this.#server);
    } catch (error) {
      throw toCallerError(error);
    }
  }
}

type ServerOptions = Parameters<typeof startRaftServer>[0];

/** Flattens `tuning`, and drops the options that only core has. The server validates the rest. */
function toServerOptions(nodeOptions: NodeOptions): ServerOptions {
  const {
    tuning,
    closeTimeoutMs: _closeTimeoutMs,
    revealErrors: _revealErrors,
    ...options
  } = nodeOptions;
  const { shippingLane: _shippingLane, ...raftOptions } = tuning ?? {};
  return { ...options, ...raftOptions } as ServerOptions;
}

function toRaftStateMachine(machine: KeyValueStore): RaftStateMachine<Uint8Array> {
  return {
    apply: (entries) =>
      entries.map(({ data, index, term }) => machine.apply(data, { index, term })),
    snapshot: () => ({ chunks: toAsync(machine.snapshot().chunks) }),
    restore: (chunks) => machine.restore(chunks),
  };
}

async function* toAsync<Item>(items: Iterable<Item> | AsyncIterable<Item>): AsyncIterable<Item> {
  yield* items;
}

function getMembership(configuration: Configuration, id: number): ListedMember["membership"] {
  if (configuration.voters.includes(id)) return "voter";
  return configuration.learners.includes(id) ? "learner" : "leaving";
}
