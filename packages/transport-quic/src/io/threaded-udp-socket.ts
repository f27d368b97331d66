import type { AddressInfo } from "node:net";
import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import { Worker } from "node:worker_threads";
import { describeCause, formatAddress, isObject } from "@octopii/common";
import type { Logger } from "@octopii/interfaces";
import type { UdpSocket, UdpSocketOptions, UdpSockets } from "../dependencies.ts";
import { socketThreadProgram } from "./socket-thread-program.ts";
import { mapAddress, unmapAddress } from "./udp-socket.ts";

type Route = readonly [length: number, host: string, port: number];
/**
 * Consecutive datagrams, as they cross between the threads. The only other messages are the bound
 * address, which the thread sends first, and null, which closes the socket.
 */
type Batch = readonly [bytes: Uint8Array, routes: readonly Route[]];

/** What a queued datagram costs beside its bytes, so that the queues also limit empty ones. */
const overheadBytes = 512;
const maxBatchBytes = 64 * 1024;
const restartDelayMs = 500;

const createCounter = (): Int32Array => new Int32Array(new SharedArrayBuffer(4));

/**
 * A UDP socket on a worker thread. Node.js reads at most 32 datagrams from a socket in one turn of
 * the event loop, so a process with long turns falls behind. The thread reads continuously.
 *
 * Each direction queues up to `systemBufferBytes`. Beyond that, the thread drops incoming datagrams
 * as the kernel would, and `acquire()` returns null. A thread that fails is replaced on the same
 * port, so the connections only lose packets.
 */
class ThreadedUdpSocket implements UdpSocket {
  host: string;
  port: number;
  readonly #options: UdpSocketOptions;
  readonly #logger: Logger;
  readonly #isBackground: boolean;
  /** The bytes in each queue. Both threads update them. */
  readonly #incoming = createCounter();
  readonly #outgoing = createCounter();
  readonly #free: Uint8Array[] = [];
  readonly #batch = new Uint8Array(maxBatchBytes);
  #batchBytes = 0;
  #routes: Route[] = [];
  /** The share of the incoming queue that was delivered in this turn. */
  #deliveredBytes = 0;
  #worker: Worker | null = null;
  #restartTimer: NodeJS.Timeout | undefined;
  #closing: Promise<void> | null = null;

  constructor(options: UdpSocketOptions, logger: Logger, isBackground: boolean) {
    this.host = options.host;
    this.port = options.port;
    this.#options = options;
    this.#logger = logger;
    this.#isBackground = isBackground;
  }

  /** Starts a thread, and resolves when it has bound the socket. */
  start(): Promise<void> {
    return new Promise((resolve, reject) => {
      const worker = this.#createWorker();
      let isBound = false;
      let failure: unknown;
      this.#worker = worker;
      worker.on("message", (message: AddressInfo | Batch) => {
        if (!("address" in message)) return this.#deliver(message);
        isBound = true;
        this.host = message.address;
        this.port = message.port;
        if (this.#isBackground && this.#closing === null) worker.unref();
        resolve();
      });
      worker.on("error", (error) => {
        failure = error;
      });
      worker.on("exit", (code) => {
        this.#worker = null;
        const error = failure ?? new Error(`The thread exited with code ${code}`);
        if (isBound) this.#restartLater(error);
        else reject(error);
      });
    });
  }

  acquire(): Uint8Array | null {
    const { systemBufferBytes, datagramBytes } = this.#options;
    if (this.#worker !== null && Atomics.load(this.#outgoing, 0) >= systemBufferBytes) return null;
    return this.#free.pop() ?? new Uint8Array(datagramBytes);
  }

  send(buffer: Uint8Array, length: number, host: string, port: number): void {
    if (this.#batchBytes + length > maxBatchBytes) this.#flush();
    if (this.#routes.length === 0) queueMicrotask(() => this.#flush());
    this.#batch.set(buffer.subarray(0, length), this.#batchBytes);
    this.#batchBytes += length;
    this.#routes.push([length, this.host === "::" ? mapAddress(host) : host, port]);
    this.release(buffer);
  }

  release(buffer: Uint8Array): void {
    this.#free.push(buffer);
  }

  close(): Promise<void> {
    this.#flush();
    this.#closing ??= new Promise((resolve) => {
      clearTimeout(this.#restartTimer);
      if (this.#worker === null) return resolve();
      this.#worker.once("exit", () => resolve());
      // The process must not exit while its caller still awaits this promise.
      this.#worker.ref();
      this.#worker.postMessage(null);
    });
    return this.#closing;
  }

  #createWorker(): Worker {
    const { family, systemBufferBytes } = this.#options;
    const queues = { incoming: this.#incoming, outgoing: this.#outgoing };
    for (const counter of Object.values(queues)) counter.fill(0);
    const { host, port } = this;
    return new Worker(socketThreadProgram, {
      eval: true,
      workerData: { host, port, family, systemBufferBytes, overheadBytes, ...queues },
      // The application's preloaded modules and loaders must not run again in this thread.
      execArgv: [],
      env: {},
    });
  }

  #restartLater(error: unknown): void {
    if (this.#closing !== null) return;
    const address = formatAddress(this.host, this.port);
    const remedy = "The thread restarts. If it keeps failing, set socketThread to false";
    this.#logger.error({ address, error, remedy }, "The UDP socket's thread failed");
    this.#restartTimer = setTimeout(() => {
      this.start().catch((cause: unknown) => this.#restartLater(cause));
    }, restartDelayMs);
    if (this.#isBackground) this.#restartTimer.unref();
  }

  #flush(): void {
    if (this.#routes.length > 0 && this.#worker !== null && this.#closing === null) {
      const bytes = this.#batch.slice(0, this.#batchBytes);
      Atomics.add(this.#outgoing, 0, bytes.length + this.#routes.length * overheadBytes);
      this.#worker.postMessage([bytes, this.#routes] satisfies Batch, [bytes.buffer]);
    }
    this.#batchBytes = 0;
    this.#routes = [];
  }

  #deliver([bytes, routes]: Batch): void {
    // The queue regains its room only after the turn. A flood could otherwise refill it as fast as
    // it is read, and keep timers and other sockets waiting.
    if (this.#deliveredBytes === 0)
      setImmediate(() => {
        Atomics.sub(this.#incoming, 0, this.#deliveredBytes);
        this.#deliveredBytes = 0;
      });
    this.#deliveredBytes += bytes.length + routes.length * overheadBytes;
    let offset = 0;
    for (const [length, host, port] of routes) {
      if (this.#closing !== null) return;
      const datagram = Buffer.from(bytes.buffer, offset, length);
      this.#options.onDatagram(datagram, this.host === "::" ? unmapAddress(host) : host, port);
      offset += length;
    }
  }
}

/**
 * Returns UDP sockets that each run on a worker thread.
 * @param isBackground - Whether they let the process exit.
 */
export function createThreadedUdpSockets(logger: Logger, isBackground: boolean): UdpSockets {
  return {
    async open(options) {
      const socket = new ThreadedUdpSocket(options, logger, isBackground);
      await socket.start().catch((cause: unknown) => {
        if (isObject(cause) && cause.syscall === "bind") throw cause;
        const message = `the socket's thread failed to start (${describeCause(cause)}). Allow worker threads, or set socketThread to false`;
        throw new Error(message, { cause });
      });
      return socket;
    },
  };
}
