import { linkSignals, orAborted, sleep } from "@octopii/common";
import type { NodeId, Scheduler } from "@octopii/interfaces";
import { systemScheduler } from "@octopii/system";
import type { PeerNetwork, PeerReceiver } from "../../interfaces.ts";
import type { InstallSnapshot, Message } from "../../messages.ts";
import { untilAborted } from "../../node/async-iterables.ts";
import type { GroupId } from "../../types.ts";

/** Options of {@link createMemoryNetwork}. */
export interface MemoryNetworkOptions {
  /** Default: the system's. */
  readonly scheduler?: Scheduler;
  /** The message delay in milliseconds. Default 0: messages arrive in the next turn. */
  readonly latencyMs?: number;
}

/**
 * Connects nodes within one process. Unless a link is cut, messages arrive exactly once and in
 * order.
 */
export interface MemoryNetwork {
  /** Returns the network of node `id`. */
  connect(id: NodeId): PeerNetwork;
  /**
   * Cuts the link between two nodes until {@link heal}. Messages are lost and snapshot transfers
   * fail.
   */
  cut(a: NodeId, b: NodeId): void;
  /** Cuts all links of a node until {@link heal}. */
  isolate(id: NodeId): void;
  /** Restores all links. Lost messages are not redelivered. */
  heal(): void;
}

/** A snapshot transfer in progress. */
interface SnapshotStream {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly broken: AbortController;
}

class Hub implements MemoryNetwork {
  readonly #scheduler: Scheduler;
  readonly #latencyMs: number;
  readonly #receivers = new Map<NodeId, Map<GroupId, PeerReceiver>>();
  readonly #cut = new Set<string>();
  readonly #isolated = new Set<NodeId>();
  readonly #streams = new Set<SnapshotStream>();

  constructor({ scheduler = systemScheduler, latencyMs = 0 }: MemoryNetworkOptions) {
    this.#scheduler = scheduler;
    this.#latencyMs = latencyMs;
  }

  connect(id: NodeId): PeerNetwork {
    return {
      send: (to, messages) => this.#send(id, to, messages),
      sendSnapshot: (to, message, chunks, signal) =>
        this.#sendSnapshot(id, to, message, chunks, signal),
      attach: (group, receiver) => this.#attach(id, group, receiver),
    };
  }

  cut(a: NodeId, b: NodeId): void {
    this.#cut.add(toLinkKey(a, b));
    this.#breakStreams();
  }

  isolate(id: NodeId): void {
    this.#isolated.add(id);
    this.#breakStreams();
  }

  heal(): void {
    this.#cut.clear();
    this.#isolated.clear();
  }

  #attach(id: NodeId, group: GroupId, receiver: PeerReceiver): () => void {
    const groups = this.#receivers.get(id) ?? new Map<GroupId, PeerReceiver>();
    this.#receivers.set(id, groups.set(group, receiver));
    return () => {
      // A newer receiver may have replaced this one.
      if (groups.get(group) === receiver) groups.delete(group);
    };
  }

  #send(from: NodeId, to: NodeId, messages: readonly Message[]): void {
    this.#scheduler.setTimer(this.#latencyMs, () => {
      for (const [group, receiver] of this.#receivers.get(to) ?? []) {
        const ours = messages.filter((message) => message.group === group);
        if (ours.length > 0 && this.#isUp(from, to)) receiver.receive(from, ours);
      }
    });
  }

  async #sendSnapshot(
    from: NodeId,
    to: NodeId,
    message: InstallSnapshot,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void> {
    const stream: SnapshotStream = { from, to, broken: new AbortController() };
    const unlink = linkSignals(stream.broken, signal);
    this.#streams.add(stream);
    try {
      await orAborted(sleep(this.#scheduler, this.#latencyMs), stream.broken.signal);
      const receiver = this.#receivers.get(to)?.get(message.group);
      if (receiver === undefined || !this.#isUp(from, to))
        throw new Error(`Node ${to} is unreachable.`);
      // The receiver pulls the chunks, which gives back-pressure.
      const received = receiver.receiveSnapshot(
        from,
        message,
        untilAborted(chunks, stream.broken.signal),
      );
      await orAborted(received, stream.broken.signal);
    } finally {
      this.#streams.delete(stream);
      // Release a hung source, whichever side aborted.
      stream.broken.abort(new Error("The transfer has ended."));
      unlink();
    }
  }

  #breakStreams(): void {
    for (const { from, to, broken } of this.#streams) {
      if (!this.#isUp(from, to))
        broken.abort(new Error(`The connection between nodes ${from} and ${to} broke.`));
    }
  }

  #isUp(from: NodeId, to: NodeId): boolean {
    return (
      !this.#cut.has(toLinkKey(from, to)) && !this.#isolated.has(from) && !this.#isolated.has(to)
    );
  }
}

const toLinkKey = (a: NodeId, b: NodeId): string => `${Math.min(a, b)}-${Math.max(a, b)}`;

/** Creates an in-process network. */
export function createMemoryNetwork(options: MemoryNetworkOptions = {}): MemoryNetwork {
  return new Hub(options);
}
