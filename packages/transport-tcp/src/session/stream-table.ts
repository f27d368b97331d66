import { BaseStreamTable, getStreamKind } from "@octopii/transport-common";
import type { TcpStream } from "./tcp-stream.js";

/** The stream table of a TCP connection, on which the peer's streams must arrive in order. */
export class StreamTable extends BaseStreamTable<TcpStream> {
  constructor(accepted: boolean, maxIncoming: number) {
    // The hello frame announces the initial credit.
    super(accepted, maxIncoming, { announced: maxIncoming, reserved: 0 });
  }

  /** Whether `id` is the peer's next stream of its kind and is within the peer's credit. */
  mayOpen(id: number): boolean {
    if (this.isLocal(id)) return false;
    const { next, announced } = this.incoming[getStreamKind(id)];
    return this.toSequence(id) === next && next < announced;
  }

  /** Whether either side has ever opened a stream with this ID. */
  wasOpened(id: number): boolean {
    const side = this.isLocal(id) ? this.outgoing : this.incoming;
    return this.toSequence(id) < side[getStreamKind(id)].next;
  }
}
