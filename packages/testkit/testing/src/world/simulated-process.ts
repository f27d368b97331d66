import { boolean, checkOptions, OptionValidator, oneOf } from "@octopii/common";
import type { Clock, FileSystem, Scheduler, Transport } from "@octopii/interfaces";
import { DiskFileSystem } from "../disk/disk-file-system.ts";
import type { DiskDevice, PowerLossOptions, SimulatedDisk } from "../disk/simulated-disk.ts";
import { createOptionsError, TestingError } from "../errors.ts";
import type { MemoryConnection } from "../memory-transport/memory-connection.ts";
import { openTransport } from "../memory-transport/memory-transport.ts";
import type { MemoryTransportLimits } from "../memory-transport/options.ts";
import { DatagramSocket } from "../network/datagram-socket.ts";
import type { NetworkFault } from "../network/simulated-network.ts";
import type { SeededRandom } from "../random/seeded-random.ts";
import type { Machine } from "./machine.ts";
import { ProcessClock } from "./machine-clock.ts";
import { ProcessScheduler } from "./process-scheduler.ts";
import { Lifetime, type LifetimeState } from "./simulated-event.ts";

/**
 * One incarnation of a process, with all the dependencies that its code needs. The machine (name,
 * disk and hardware clock) outlives it: `restart()` starts a new incarnation there, with new
 * dependencies.
 */
export class SimulatedProcess {
  /** The machine name, which is also its host name in addresses. */
  readonly name: string;
  /** 1 for the first process on this machine, incremented on each restart. */
  readonly incarnation: number;
  /** Monotonic time is 0 when the process starts. */
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: SeededRandom;
  readonly fileSystem: FileSystem;
  /** The underlying disk, for fault injection and oracles. It outlives the process. */
  readonly disk: SimulatedDisk;
  readonly datagrams: DatagramSocket;
  readonly #machine: Machine<SimulatedProcess>;
  readonly #lifetime: Lifetime;
  readonly #clock: ProcessClock;
  readonly #disks: DiskDevice[];
  #transport: Transport | null = null;
  #refusal: NetworkFault | null = null;

  /** Use `world.process(name)` and {@link SimulatedProcess.restart}. */
  constructor(machine: Machine<SimulatedProcess>) {
    const { context } = machine;
    this.#machine = machine;
    this.name = machine.name;
    machine.starts += 1;
    this.incarnation = machine.starts;
    this.#lifetime = new Lifetime(machine.name, context.nextPid());
    this.#clock = new ProcessClock(machine.clock);
    this.clock = this.#clock;
    this.scheduler = new ProcessScheduler(context.loop, this.#lifetime, machine.clock);
    this.random = context.random.fork(`process/${machine.name}/${this.incarnation}`);
    this.disk = machine.disk;
    this.#disks = [machine.disk];
    this.fileSystem = new DiskFileSystem(machine.disk, this.#lifetime);
    this.datagrams = new DatagramSocket(
      machine.name,
      context.network,
      context.loop,
      this.#lifetime,
      context.socketAt,
    );
    const lifetime = this.#lifetime;
    machine.endpoint = {
      host: machine.name,
      scheduler: this.scheduler,
      clock: this.clock,
      lifetime,
      enter: (callback) => context.loop.enter(lifetime, callback),
      alive: () => lifetime.alive,
    };
    machine.current = this;
    this.#note("start", this.incarnation);
  }

  get state(): LifetimeState {
    return this.#lifetime.state;
  }

  /** The default transport of this process, created on first access. */
  get transport(): Transport {
    this.#transport ??= this.createTransport();
    return this.#transport;
  }

  /** Creates another transport on this host, for code that closes and reopens its transport. */
  createTransport(limits: MemoryTransportLimits = {}): Transport {
    if (this.#machine.current !== this) {
      throw new TestingError(
        "OCTOPII_TESTING_STATE",
        `This incarnation of ${this.name} has been replaced. Use the process that restart() returned.`,
      );
    }
    const { identity, identify, transport } = this.#machine.options;
    return openTransport(this.#machine.context.memoryNetwork, {
      ...transport,
      ...limits,
      host: this.name,
      identity: identity ?? { name: this.name, cluster: null, nodeId: null, role: "read-write" },
      ...(identify === undefined ? {} : { identify }),
    });
  }

  /** Returns a file system on another machine's disk, to simulate accidentally shared storage. */
  mount(disk: SimulatedDisk): FileSystem {
    this.#disks.push(disk as DiskDevice);
    return new DiskFileSystem(disk as DiskDevice, this.#lifetime);
  }

  /**
   * Aborts both directions of a random stream on a random connection. Returns false if the process
   * is not running or no stream was found.
   */
  resetStream(random: SeededRandom, code: number = 0): boolean {
    return this.#breakConnection(random, (connection) =>
      connection.resetStream((count) => random.below(count), code),
    );
  }

  /**
   * Drops a random connection at this end only. The peer's end stays open until its idle timeout.
   * Returns false if the process is not running or has no connections.
   */
  loseConnection(random: SeededRandom): boolean {
    return this.#breakConnection(random, (connection) => {
      connection.drop();
      return true;
    });
  }

  #breakConnection(random: SeededRandom, how: (connection: MemoryConnection) => boolean): boolean {
    const connections = this.#machine.context.memoryNetwork.connectionsAt(this.name);
    if (this.state !== "running" || connections.length === 0) return false;
    const connection = random.pick(connections);
    let done = false;
    connection.endpoint.enter(() => {
      done = how(connection);
    });
    if (done) this.#note("break", 0);
    return done;
  }

  /**
   * Sets the drift of the machine's clock: a positive value makes it run fast, and a negative value
   * slow. The drift persists across restarts.
   */
  setClockRate(partsPerMillion: number): void {
    this.#machine.clock.setRate(partsPerMillion);
    this.#note("clock-rate", partsPerMillion);
  }

  /** Steps the machine's wall time forwards or backwards. */
  stepWallClock(milliseconds: number): void {
    this.#machine.clock.stepWall(milliseconds);
    this.#note("clock-step", milliseconds);
  }

  /**
   * Simulates a power failure. No further callback of this process runs, its pending operations
   * never settle, and peers are not notified. The disk may lose unsynced data, even if the process
   * was already dead. Does nothing after a restart.
   */
  crash(options: PowerLossOptions = {}): void {
    checkPowerLoss(options);
    this.#end("crash");
    if (this.#machine.current === this) this.#machine.disk.losePower(options);
  }

  /**
   * Simulates `kill -9`. Like {@link SimulatedProcess.crash}, but the page cache survives.
   * @param options - With `resetConnections`, the host behaves as with TCP: it resets the process's
   *   connections, and refuses dials until the restart. By default it is silent, as with QUIC.
   */
  kill(options: { readonly resetConnections?: boolean } = {}): void {
    checkOptions("kill()", options, { resetConnections: boolean });
    if (options.resetConnections === true && this.#lifetime.alive) {
      const { memoryNetwork, network } = this.#machine.context;
      for (const connection of memoryNetwork.connectionsAt(this.name)) connection.sendReset();
      this.#refusal = network.refuse(this.name);
    }
    this.#end("kill");
  }

  /** Holds all callbacks and incoming messages until `resume()`. The clock keeps running. */
  pause(): void {
    if (this.#lifetime.state !== "running") return;
    this.#lifetime.state = "paused";
    this.#clock.setPaused(true);
    this.#note("pause", 0);
  }

  /**
   * Makes each turn of the event loop take `turnMs`, as an application does that computes between
   * the turns. Events that arrive meanwhile run in the next one.
   * @returns A function that ends the load at once.
   */
  slowDown(turnMs: number): () => void {
    const { loop } = this.#machine.context;
    const timeline = new Lifetime(this.name, 0);
    let isBusy = true;
    let isBlocked = false;
    const unblock = (): void => {
      if (isBlocked) this.resume();
      isBlocked = false;
    };
    const block = (): void => {
      if (!isBusy) return;
      this.pause();
      isBlocked = true;
      loop.post(Math.round(1_000 * turnMs), timeline, "slowTurn", 0, () => {
        unblock();
        if (isBusy) blockAfterTurn();
      });
    };
    // An event without a delay that a turn's callback posts runs after all callbacks of that turn.
    const blockAfterTurn = (): void =>
      void loop.postTurn(this.#lifetime, "slowTurn", () =>
        loop.post(0, this.#lifetime, "slowTurn", 0, block),
      );
    blockAfterTurn();
    return () => {
      isBusy = false;
      unblock();
    };
  }

  /**
   * Suspends the machine until `resume()`. Like {@link SimulatedProcess.pause}, but the monotonic
   * clock and the timers also stop, so the process cannot use them to detect the gap. Wall time
   * keeps running.
   */
  suspend(): void {
    if (this.#lifetime.state !== "running") return;
    this.pause();
    this.#machine.clock.stop();
    this.#machine.context.loop.freeze(this.#lifetime);
  }

  /** Ends a pause or a suspension. Held events become due now, in a seeded random order. */
  resume(): void {
    if (this.#lifetime.state !== "paused") return;
    this.#lifetime.state = "running";
    this.#clock.setPaused(false);
    this.#note("resume", this.#lifetime.held.length);
    const held = this.#lifetime.held;
    this.#lifetime.held = [];
    this.#machine.clock.start();
    this.#machine.context.loop.thaw(this.#lifetime);
    this.#machine.context.loop.repost(held);
  }

  /**
   * Starts a new incarnation with the same disk and host name. Crashes the current one first if it
   * is alive.
   */
  restart(): SimulatedProcess {
    const newest = this.#machine.current;
    if (newest !== null && newest.state !== "dead") newest.crash();
    if (newest !== null) newest.#refusal?.heal();
    return new SimulatedProcess(this.#machine);
  }

  #end(how: string): void {
    if (!this.#lifetime.alive) return;
    this.#lifetime.state = "dead";
    this.#lifetime.held = [];
    this.#lifetime.frozen = null;
    // Callbacks of timers and connections refer to the application's state. If the world kept them,
    // a test with thousands of restarts would run out of memory.
    this.#machine.context.loop.discard(this.#lifetime);
    this.#machine.context.memoryNetwork.forgetDeadConnections();
    this.#machine.clock.start();
    this.#note(how, this.incarnation);
    for (const disk of this.#disks) disk.loseProcess(this.#lifetime);
  }

  #note(kind: string, detail: number): void {
    const { loop } = this.#machine.context;
    loop.trace.note(loop.now, this.name, `process:${kind}`, detail);
  }
}

function checkPowerLoss({ unsynced = "seed" }: PowerLossOptions): void {
  new OptionValidator()
    .check({ unsynced }, { unsynced: oneOf("seed", "prefix", "subset", "lose", "keep") })
    .throwIfInvalid("crash", createOptionsError);
}
