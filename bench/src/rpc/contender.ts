/** The client of one RPC implementation. */
export interface BenchClient {
  /** Sends `payload` and resolves with the same bytes. */
  echo(payload: Uint8Array): Promise<Uint8Array>;
  /** Reads an endless server stream of `payload` until `onMessage` returns false. */
  watch(payload: Uint8Array, onMessage: () => boolean): Promise<void>;
  close(): Promise<void>;
}

/** One RPC implementation. Both sides use the development certificates in `certificates`. */
export interface Contender {
  /** Serves on loopback until the process exits, and returns the address. */
  serve(certificates: string): Promise<string>;
  connect(address: string, certificates: string): Promise<BenchClient>;
}
