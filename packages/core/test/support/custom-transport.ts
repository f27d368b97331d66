import type {
  Connection,
  ConnectionClose,
  ListenOptions,
  PeerIdentity,
  Stream,
  StreamClose,
  Transport,
} from "@octopii/interfaces";

/** How a custom transport treats the memory of its chunks. */
export interface BufferHabit {
  /** Turns a written chunk into the bytes on the wire. */
  readonly send: (chunk: Uint8Array) => Uint8Array;
  /** Turns bytes on the wire into the result of `read()`. */
  readonly receive: (bytes: Uint8Array) => Uint8Array;
}

const chunkBytes = 16 * 1024;

class CustomStream implements Stream {
  readonly protocol: string;
  readonly other: CustomStream;
  onDrain = null;
  onReadable: Stream["onReadable"] = null;
  onClose: Stream["onClose"] = null;
  resetCode: number | null = null;
  readonly #habit: BufferHabit;
  readonly #unread: Uint8Array[] = [];
  #isSending = true;
  #error: StreamClose["error"] = null;
  #isReading = true;
  #isClosed = false;

  constructor(protocol: string, habit: BufferHabit, other?: CustomStream) {
    this.protocol = protocol;
    this.#habit = habit;
    this.other = other ?? new CustomStream(protocol, habit, this);
  }

  get ended(): boolean {
    return this.#isReading && !this.other.#isSending && this.#unread.length === 0;
  }

  write(chunk: Uint8Array): boolean {
    if (!this.#isSending) throw new Error("The stream is closed.");
    const bytes = this.#habit.send(chunk);
    for (let at = 0; at < bytes.length; at += chunkBytes)
      this.other.#unread.push(bytes.subarray(at, at + chunkBytes));
    this.other.#notify();
    return true;
  }

  read(): Uint8Array | null {
    const bytes = this.#isReading ? this.#unread.shift() : undefined;
    if (bytes === undefined) return null;
    if (this.ended) this.#notify();
    return this.#habit.receive(bytes);
  }

  end(): void {
    if (!this.#isSending) return;
    this.#isSending = false;
    this.#notify();
    this.other.#notify();
  }

  reset(code: number): void {
    if (!this.#isSending) return;
    this.other.resetCode = code;
    this.other.abortReading({ by: "reset", code });
    this.end();
  }

  stop(code: number): void {
    if (!this.#isReading || this.ended) return;
    this.abortReading({ by: "local", code });
    this.other.#error ??= { by: "stopped", code };
    this.other.end();
  }

  abortReading(error: StreamClose["error"]): void {
    this.#error ??= error;
    this.#isReading = false;
    this.#notify();
  }

  #notify(): void {
    setImmediate(() => {
      if (this.#isClosed) return;
      this.onReadable?.();
      if (this.#isSending || (this.#isReading && !this.ended)) return;
      this.#isClosed = true;
      this.onClose?.({ error: this.#error });
    });
  }
}

function createConnections(peers: [PeerIdentity, PeerIdentity], habit: BufferHabit) {
  const streams: CustomStream[] = [];
  let isClosed = false;
  let resolveClosed: (close: ConnectionClose) => void = () => undefined;
  const closed = new Promise<ConnectionClose>((resolve) => {
    resolveClosed = resolve;
  });
  const create = (other: 0 | 1): Connection => ({
    peer: peers[other],
    remoteAddress: peers[other].name,
    onStream: null,
    closed,
    openStream(protocol) {
      if (isClosed) throw new Error("The connection is closed.");
      const stream = new CustomStream(protocol, habit);
      streams.push(stream, stream.other);
      setImmediate(() => ends[other].onStream?.(stream.other));
      return stream;
    },
    close(code, reason) {
      isClosed = true;
      for (const stream of streams) stream.abortReading({ by: "connection", code });
      for (const stream of streams) stream.end();
      resolveClosed({ by: "remote", code, reason });
    },
    stats: () => ({ bytesSent: 0, bytesReceived: 0, roundTripMs: 0, openStreams: 0 }),
  });
  const ends: [Connection, Connection] = [create(1), create(0)];
  return ends;
}

/** Returns a factory of in-process transports that use nothing but the public interface. */
export function createCustomNetwork(habit: BufferHabit): (identity: PeerIdentity) => Transport {
  const listeners = new Map<string, ListenOptions & { readonly identity: PeerIdentity }>();
  const connections: Connection[] = [];
  return (identity) => ({
    async listen(options) {
      listeners.set(options.address, { ...options, identity });
      return {
        address: options.address,
        close: async () => void listeners.delete(options.address),
      };
    },
    async connect(address) {
      const listener = listeners.get(address);
      if (listener === undefined) throw new Error(`Nothing listens on ${address}.`);
      const [near, far] = createConnections([identity, listener.identity], habit);
      connections.push(near, far);
      listener.onConnection(far);
      return near;
    },
    async close() {
      for (const connection of connections)
        if (connection.peer === identity) connection.close(0, "");
    },
  });
}
