import { TransportError } from "@octopii/common";
import type { TlsTransportConfig } from "@octopii/interfaces";
import type { BaseStream } from "./base-stream.ts";
import type { BaseStreamTable } from "./base-stream-table.ts";
import type { StreamBacklog } from "./stream-backlog.ts";

/** How many local streams of each kind may wait for the peer's credit on one connection. */
const maxWaitingStreams = 4_096;

/** The operations that the streams of a connection call on it. */
export interface StreamsOwner {
  readonly context: {
    readonly config: Pick<
      TlsTransportConfig,
      "sendBufferBytes" | "streamWindowBytes" | "connectionWindowBytes"
    >;
  };
  readonly remoteAddress: string;
  readonly backlog: StreamBacklog;
  /** Requests a flush, normally in a microtask, so that consecutive writes leave together. */
  wake(): void;
  /** Runs an application callback. An exception is rethrown in the next event loop turn. */
  call(callback: () => void): void;
}

/**
 * Counts and limits the streams of one connection, and delivers incoming ones to the application.
 */
export abstract class BaseConnectionStreams<
  Host extends StreamsOwner,
  Table extends BaseStreamTable<BaseStream>,
> {
  /** The number of streams that the application sees as open. */
  openCount = 0;
  readonly sendBufferBytes: number;
  protected readonly owner: Host;
  protected readonly table: Table;

  constructor(owner: Host, table: Table) {
    this.owner = owner;
    this.table = table;
    this.sendBufferBytes = owner.context.config.sendBufferBytes;
    owner.backlog.onRelease = (stream) => {
      if (table.removeIfDone(stream)) owner.wake();
    };
  }

  call(callback: () => void): void {
    this.owner.call(callback);
  }

  deliver(stream: BaseStream): void {
    this.owner.backlog.add(stream);
  }

  /** Closes every stream because the connection is closing. Callbacks run later. */
  closeAll(code: number): void {
    this.owner.backlog.clear();
    for (const stream of this.table.all()) stream.closeWithConnection(code);
  }

  /** @throws `LIMIT_EXCEEDED` if too many streams of this kind already wait for credit. */
  protected checkWaitingLimit(unidirectional: boolean): void {
    if (this.table.countBeyondCredit(unidirectional) < maxWaitingStreams) return;
    const message = `Cannot open a stream to ${this.owner.remoteAddress}: ${maxWaitingStreams} streams are already waiting for credit. Wait for open streams to finish.`;
    throw new TransportError("OCTOPII_TRANSPORT_LIMIT_EXCEEDED", message);
  }
}
