import type { Connection, Transport } from "@octopii/interfaces";
import type { Rpc, RpcClient } from "@octopii/rpc";

/** An open or pending connection to one member. */
interface Entry {
  readonly dialed: Promise<RpcClient>;
  /** Null while dialing. */
  client: RpcClient | null;
}

/**
 * A client's connections, at most one per member. Concurrent calls share the connection and its
 * dial.
 */
export class MemberConnections {
  readonly #transport: Transport;
  readonly #rpc: Rpc;
  readonly #connectTimeoutMs: number;
  readonly #entries = new Map<string, Entry>();
  #wasAccepted = false;

  constructor(transport: Transport, rpc: Rpc, connectTimeoutMs: number) {
    this.#transport = transport;
    this.#rpc = rpc;
    this.#connectTimeoutMs = connectTimeoutMs;
  }

  /** Whether any member has ever accepted a connection from this client. */
  get wasAccepted(): boolean {
    return this.#wasAccepted;
  }

  /** Returns the member's RPC client, or null if it is not connected. */
  live(address: string): RpcClient | null {
    return this.#entries.get(address)?.client ?? null;
  }

  /** Returns the member's RPC client, dialing if necessary. Rejects with the transport's error. */
  dial(address: string): Promise<RpcClient> {
    const known = this.#entries.get(address);
    if (known !== undefined) return known.dialed;
    const forget = (): void => {
      if (this.#entries.get(address) === entry) this.#entries.delete(address);
    };
    const connected = (connection: Connection): RpcClient => {
      this.#wasAccepted = true;
      void connection.closed.then(forget);
      entry.client = this.#rpc.client(connection);
      return entry.client;
    };
    const entry: Entry = {
      dialed: this.#transport
        .connect(address, { timeoutMs: this.#connectTimeoutMs })
        .then(connected),
      client: null,
    };
    this.#entries.set(address, entry);
    entry.dialed.catch(forget);
    return entry.dialed;
  }
}
