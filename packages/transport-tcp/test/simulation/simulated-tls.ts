import { X509Certificate } from "node:crypto";
import { concatBytes, formatAddress } from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";
import type { SeededRandom } from "@octopii/testing";
import type {
  TlsContext,
  TlsFailure,
  TlsListen,
  TlsServer,
  TlsSocket,
  TlsSockets,
} from "../../src/dependencies.ts";

/** The behavior of a lossless simulated network. */
export interface Conditions {
  readonly meanDelayMs: number;
  /**
   * One in this many chunks takes 30 times as long and delays all later ones. That is still within
   * the linger timeout.
   */
  readonly stallOneIn: number;
  /** One in this many chunks is split in two. */
  readonly cutOneIn: number;
}

/** The state shared by all connections. */
interface Network extends Conditions {
  /** The network is partitioned: nothing arrives, not even a reset. */
  isCut: boolean;
}

interface Machine {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

const maxWrites = 4;
const firstFreePort = 49_152;
const resetFailure: TlsFailure = {
  isIdentityRejected: false,
  code: "ECONNRESET",
  message: "the connection was reset",
  cause: new Error("reset"),
};
const refusedFailure: TlsFailure = {
  isIdentityRejected: false,
  code: "ECONNREFUSED",
  message: "connection refused",
  cause: new Error("refused"),
};

const certificates = new Map<string, Uint8Array>();

/** Converts PEM to DER. Cached because parsing takes 0.5 ms and happens thousands of times. */
function toDer(pem: string): Uint8Array {
  const der = certificates.get(pem) ?? new Uint8Array(new X509Certificate(pem).raw);
  certificates.set(pem, der);
  return der;
}

/** One direction of a connection. It delivers items after a delay, in order. */
class Pipe {
  readonly #machine: Machine;
  readonly #random: SeededRandom;
  readonly #network: Network;
  #items: (() => void)[] = [];
  #isRunning = false;

  /** @param machine - the receiving machine. */
  constructor(machine: Machine, random: SeededRandom, network: Network) {
    this.#machine = machine;
    this.#random = random;
    this.#network = network;
  }

  push(item: () => void): void {
    this.#items.push(item);
    if (!this.#isRunning) this.#run();
  }

  clear(): void {
    this.#items = [];
  }

  #run(): void {
    this.#isRunning = true;
    const { meanDelayMs, stallOneIn } = this.#network;
    const stall = this.#random.chance(1, stallOneIn) ? 30 : 1;
    this.#machine.scheduler.setTimer(0.05 + this.#random.exponential(meanDelayMs) * stall, () => {
      const item = this.#items.shift();
      if (!this.#network.isCut) item?.();
      if (this.#items.length > 0) this.#run();
      else this.#isRunning = false;
    });
  }
}

class SimulatedTlsSocket implements TlsSocket {
  readonly remoteAddress: string;
  readonly isSilent = false;
  onSecure: TlsSocket["onSecure"] = null;
  onDrain: TlsSocket["onDrain"] = null;
  onData: TlsSocket["onData"] = null;
  onClose: TlsSocket["onClose"] = null;
  /** The pipe to the peer. */
  readonly pipe: Pipe;
  readonly #machine: Machine;
  readonly #random: SeededRandom;
  readonly #conditions: Conditions;
  readonly #context: TlsContext;
  #peer: SimulatedTlsSocket | null = null;
  #writes = 0;
  #needsDrain = false;
  #hasEnded = false;
  #peerHasEnded = false;
  #isGone = false;

  constructor(
    remoteAddress: string,
    context: TlsContext,
    machine: Machine,
    pipe: Pipe,
    random: SeededRandom,
    conditions: Conditions,
  ) {
    this.remoteAddress = remoteAddress;
    this.pipe = pipe;
    this.#context = context;
    this.#machine = machine;
    this.#random = random;
    this.#conditions = conditions;
  }

  get isGone(): boolean {
    return this.#isGone;
  }

  pairWith(peer: SimulatedTlsSocket): void {
    this.#peer = peer;
  }

  peerChain(): readonly Uint8Array[] {
    const peer = this.#peer;
    return peer === null ? [] : [toDer(peer.#context.settings.certificate).slice()];
  }

  send(chunks: readonly Uint8Array[], length: number): boolean {
    if (this.#hasEnded || this.#isGone) return true;
    const bytes = concatBytes(chunks);
    this.#writes += 1;
    const cut =
      length > 1 && this.#random.chance(1, this.#conditions.cutOneIn)
        ? this.#random.between(1, length - 1)
        : length;
    for (const piece of [bytes.slice(0, cut), bytes.slice(cut)]) {
      if (piece.length > 0) this.pipe.push(() => this.#peer?.receive(piece));
    }
    this.pipe.push(() => this.#written());
    this.#needsDrain = this.#writes >= maxWrites;
    return !this.#needsDrain;
  }

  end(): void {
    if (this.#hasEnded || this.#isGone) return;
    this.#hasEnded = true;
    this.pipe.push(() => this.#peer?.receiveEnd());
    this.#checkOver();
  }

  destroy(): void {
    if (this.#isGone) return;
    this.pipe.clear();
    this.pipe.push(() => this.#peer?.lose(resetFailure));
    this.lose(null);
  }

  lose(failure: TlsFailure | null): void {
    if (this.#isGone) return;
    this.#isGone = true;
    this.#machine.scheduler.nextTurn(() => this.onClose?.(failure));
  }

  receive(bytes: Uint8Array): void {
    if (!this.#isGone) this.onData?.(bytes);
  }

  #written(): void {
    this.#machine.scheduler.nextTurn(() => {
      this.#writes -= 1;
      if (!this.#needsDrain || this.#isGone) return;
      this.#needsDrain = false;
      this.onDrain?.();
    });
  }

  /** Like Node.js, ends the local side when the peer ends its side. */
  receiveEnd(): void {
    this.#peerHasEnded = true;
    this.end();
    this.#checkOver();
  }

  #checkOver(): void {
    if (this.#hasEnded && this.#peerHasEnded) this.lose(null);
  }
}

/** Simulated TCP with TLS. */
export class SimulatedTls {
  readonly #random: SeededRandom;
  readonly #network: Network;
  readonly #listeners = new Map<
    string,
    { readonly listen: TlsListen; readonly machine: Machine }
  >();
  #nextPort = firstFreePort;

  constructor(random: SeededRandom, conditions: Conditions) {
    this.#random = random;
    this.#network = { ...conditions, isCut: false };
  }

  cut(): void {
    this.#network.isCut = true;
  }

  /** Returns the sockets of one machine. */
  at(machine: Machine, ownHost: string): TlsSockets {
    return {
      createContext: (settings) => ({ settings }),
      connect: ({ host, port, context }) => {
        const there = formatAddress(host, port);
        const toPeer = (to: Machine): Pipe => new Pipe(to, this.#random, this.#network);
        const listener = this.#listeners.get(there);
        const client = new SimulatedTlsSocket(
          there,
          context,
          machine,
          toPeer(listener?.machine ?? machine),
          this.#random,
          this.#network,
        );
        if (listener === undefined) {
          // A host without a listener refuses the connection. The host "blackhole" never responds.
          if (host !== "blackhole") client.pipe.push(() => client.lose(refusedFailure));
          return client;
        }
        const here = formatAddress(ownHost, this.#nextPort++);
        client.pipe.push(() => this.#accept(there, here, client, toPeer(machine)));
        return client;
      },
      listen: (listen) => this.#open(listen, machine),
    };
  }

  async #open(listen: TlsListen, machine: Machine): Promise<TlsServer> {
    const port = listen.port === 0 ? this.#nextPort++ : listen.port;
    const address = formatAddress(listen.host, port);
    if (this.#listeners.has(address))
      throw Object.assign(new Error(`${address} is in use`), { code: "EADDRINUSE" });
    const listener = { listen, machine };
    this.#listeners.set(address, listener);
    const close = async (): Promise<void> => {
      if (this.#listeners.get(address) === listener) this.#listeners.delete(address);
    };
    return { host: listen.host, port, close };
  }

  #accept(there: string, here: string, client: SimulatedTlsSocket, pipe: Pipe): void {
    const listener = this.#listeners.get(there);
    if (listener === undefined) return client.lose(refusedFailure);
    const { listen, machine } = listener;
    const server = new SimulatedTlsSocket(
      here,
      listen.context(),
      machine,
      pipe,
      this.#random,
      this.#network,
    );
    server.pairWith(client);
    client.pairWith(server);
    listen.onSocket(server);
    pipe.push(() => {
      if (client.isGone || server.isGone) return;
      client.pipe.push(() => {
        if (!server.isGone) server.onSecure?.(null);
      });
      client.onSecure?.(null);
    });
  }
}
