import {
  aNumber,
  anObject,
  aString,
  checkArgument,
  checkOptions,
  type Rules,
  refusePromise,
  rule,
  withMethods,
} from "@octopii/common";
import type { Clock, Scheduler } from "@octopii/interfaces";
import { DiskDevice } from "../disk/simulated-disk.ts";
import { TestingError } from "../errors.ts";
import type { Endpoint } from "../memory-transport/endpoint.ts";
import { NetworkRegistry } from "../memory-transport/memory-network.ts";
import { SimulatedNetwork } from "../network/simulated-network.ts";
import { SimulatedWire } from "../network/simulated-wire.ts";
import { createRandom, type SeededRandom } from "../random/seeded-random.ts";
import { EventLoop } from "./event-loop.ts";
import type { Machine, ProcessOptions, WorldContext } from "./machine.ts";
import { MachineClock, ProcessClock } from "./machine-clock.ts";
import { resolveSimulationOptions, type SimulationOptions } from "./options.ts";
import { ProcessScheduler } from "./process-scheduler.ts";
import { Runner } from "./runner.ts";
import { Lifetime } from "./simulated-event.ts";
import { SimulatedProcess } from "./simulated-process.ts";
import { Trace } from "./trace.ts";

const aGoal = rule(
  "a time or a function",
  (value) => typeof value === "number" || typeof value === "function",
);
const runRules: Rules<RunOptions> = { maxEvents: aNumber, withinMs: aNumber };

/** The limits of a run. */
export interface RunOptions {
  /** The maximum number of events. Default: 10,000,000, about a minute of real time. */
  readonly maxEvents?: number;
  /** The virtual time limit for reaching the goal. Default: 3,600,000 (one hour). */
  readonly withinMs?: number;
}

const defaultMaxEvents = 10_000_000;
const defaultWithinMs = 3_600_000;
const world = "world";

/**
 * A deterministic simulation of time, randomness, disks, the network and any number of processes.
 * Events run only during a call to one of the `run…` methods.
 */
export class World {
  readonly seed: string;
  readonly random: SeededRandom;
  readonly network: SimulatedNetwork;

  readonly #options: SimulationOptions;
  readonly #startWallTime: number;
  readonly #loop: EventLoop;
  readonly #runner: Runner;
  readonly #machines = new Map<string, Machine<SimulatedProcess>>();
  readonly #context: WorldContext;
  readonly #ownClock: Clock;
  readonly #ownScheduler: Scheduler;
  #pids = 0;

  /** Use {@link createSimulation}. */
  constructor(options: SimulationOptions) {
    const config = resolveSimulationOptions(options);
    const lifetime = new Lifetime(world, 0);
    this.seed = String(options.seed);
    this.#options = options;
    this.#startWallTime = config.startWallTime;
    this.random = createRandom(options.seed);
    const trace = new Trace(options.traceSink ?? null);
    this.#loop = new EventLoop(this.random.fork("order"), trace);
    this.#runner = new Runner(this.#loop, config.microtasks, this.seed);
    this.network = new SimulatedNetwork(
      this.#loop,
      this.random.fork("network"),
      options.network ?? {},
    );
    const machineClock = new MachineClock(this.#loop, config.startWallTime);
    this.#ownClock = new ProcessClock(machineClock);
    this.#ownScheduler = new ProcessScheduler(this.#loop, lifetime, machineClock);

    const wire = new SimulatedWire(this.network, this.#loop);
    this.#context = {
      loop: this.#loop,
      random: this.random,
      network: this.network,
      memoryNetwork: new NetworkRegistry(wire, (host) => this.#getEndpoint(host)),
      nextPid: () => {
        this.#pids += 1;
        return this.#pids;
      },
      socketAt: (host) => this.#machines.get(host)?.current?.datagrams ?? null,
    };
  }

  /** Returns the virtual milliseconds since the start of the simulation. */
  now(): number {
    return this.#loop.now / 1000;
  }

  /** The number of events executed so far. */
  get events(): number {
    return this.#loop.executed;
  }

  /**
   * Returns the number of pending events (timers, disk operations and incoming messages) of each
   * live process. A count that keeps growing indicates a leak. Takes time linear in the number of
   * events.
   */
  pendingByProcess(): ReadonlyMap<string, number> {
    return this.#loop.pendingByProcess();
  }

  /** Returns the world's own clock, which faults never affect. */
  clock(): Clock {
    return this.#ownClock;
  }

  /** Returns the world's own scheduler, for faults and checks. Its callbacks survive crashes. */
  scheduler(): Scheduler {
    return this.#ownScheduler;
  }

  /**
   * Returns the newest process on machine `name`, alive or dead. The first call creates the machine
   * and starts its process.
   * @param options - Allowed only in the first call.
   * @throws {TestingError} `OCTOPII_TESTING_STATE` if `options` is passed for an existing machine.
   */
  process(name: string, options?: ProcessOptions): SimulatedProcess {
    checkArgument("process()", "name", name, aString);
    const machine = this.#machines.get(name);
    if (machine?.current) {
      if (options === undefined) return machine.current;
      throw new TestingError(
        "OCTOPII_TESTING_STATE",
        `Machine ${name} already exists. Pass its options in the first call to process().`,
      );
    }
    return new SimulatedProcess(this.#addMachine(name, options ?? {}));
  }

  /** Returns the newest process of each machine, in order of machine creation. */
  processes(): SimulatedProcess[] {
    return [...this.#machines.values()].flatMap((machine) => machine.current ?? []);
  }

  /** Adds a custom record to the trace and its hash, for example from an oracle or a workload. */
  note(node: string, kind: string, detail: number | string = 0): void {
    this.#loop.trace.note(this.#loop.now, node, kind, detail);
  }

  /** Returns the hash of the trace so far, as 16 hexadecimal digits. */
  traceHash(): string {
    return this.#loop.trace.hash();
  }

  /** Runs for `milliseconds` of virtual time. Throws like {@link World.runUntil}. */
  runFor(milliseconds: number, options: RunOptions = {}): Promise<void> {
    checkArgument("runFor()", "milliseconds", milliseconds, aNumber);
    return this.runUntil(this.now() + milliseconds, options);
  }

  /**
   * Runs until the virtual time `goal`, or until the predicate `goal` returns true. The predicate
   * is checked before the first event and after each event.
   *
   * @throws {TestingError} whose message includes the seed:
   * - `OCTOPII_TESTING_EVENT_THREW` if a callback throws. `cause` is its error.
   * - `OCTOPII_TESTING_STALLED` if `maxEvents` or `withinMs` is exceeded.
   * - `OCTOPII_TESTING_STALLED` if no events remain.
   * - `OCTOPII_TESTING_STALLED` if events keep running without time advancing.
   * - `OCTOPII_TESTING_STATE` if another run is in progress.
   */
  async runUntil(goal: number | (() => boolean), options: RunOptions = {}): Promise<void> {
    checkArgument("runUntil()", "goal", goal, aGoal);
    checkOptions("runUntil()", options, runRules);
    if (typeof goal === "number") return this.#runToTime(goal, options);
    const isReached = (): boolean => {
      const result = goal();
      refusePromise("The goal of runUntil()", result, "Use runUntilSettled() for a promise.");
      return result;
    };
    if (await this.#runWithin(isReached, options)) return;
    const message = `seed ${this.seed}: no events remain at ${this.now()} ms, and the run has not reached its goal.`;
    throw new TestingError("OCTOPII_TESTING_STALLED", message);
  }

  /** Runs until `promise` settles, and returns its result. Throws like {@link World.runUntil}. */
  async runUntilSettled<T>(promise: Promise<T>, options: RunOptions = {}): Promise<T> {
    checkArgument("runUntilSettled()", "promise", promise, withMethods("a promise", "then"));
    let settled = false;
    const note = (): void => {
      settled = true;
    };
    promise.then(note, note);
    await this.runUntil(() => settled, options);
    return promise;
  }

  /**
   * Runs until no events remain. Not suitable for code with periodic timers. Throws like
   * {@link World.runUntil}.
   */
  async runUntilIdle(options: RunOptions = {}): Promise<void> {
    await this.#runWithin(() => false, options);
  }

  /** Returns true when `reached` does, or false if no events remain. */
  async #runWithin(reached: () => boolean, options: RunOptions): Promise<boolean> {
    const { maxEvents = defaultMaxEvents, withinMs = defaultWithinMs } = options;
    const limitUs = this.#loop.now + Math.ceil(withinMs * 1000);
    const end = await this.#runner.run({ reached, limitUs, maxEvents });
    if (end === "events") throw this.#limitError(`maxEvents (${maxEvents})`);
    if (end === "idle" && !this.#loop.idle) throw this.#limitError(`withinMs (${withinMs})`);
    return end === "reached";
  }

  async #runToTime(timeMs: number, options: RunOptions): Promise<void> {
    if (!Number.isFinite(timeMs))
      throw new RangeError(`The end time of a run must be finite, but got ${timeMs}.`);
    const limitUs = Math.round(timeMs * 1000);
    const { maxEvents = defaultMaxEvents } = options;
    const end = await this.#runner.run({ reached: () => false, limitUs, maxEvents });
    if (end === "events") throw this.#limitError(`maxEvents (${maxEvents})`);
    this.#loop.advanceTo(limitUs);
  }

  #limitError(what: string): TestingError {
    const details = { seed: this.seed, timeMs: this.now(), events: this.events };
    const message = `seed ${this.seed}: the run hit ${what} at ${this.now()} ms before reaching its goal.`;
    return new TestingError("OCTOPII_TESTING_STALLED", message, { details });
  }

  #addMachine(name: string, options: ProcessOptions): Machine<SimulatedProcess> {
    if (!/^[A-Za-z0-9._-]{1,64}$/.test(name) || name === world) {
      throw new RangeError(
        `Invalid machine name "${name}". Use 1 to 64 letters, digits, dots, dashes or underscores; "world" is reserved.`,
      );
    }
    const disk = { ...this.#options.disk, ...options.disk };
    const transport = { ...this.#options.transport, ...options.transport };
    const machine: Machine<SimulatedProcess> = {
      name,
      options: { ...options, transport },
      clock: new MachineClock(this.#loop, this.#startWallTime),
      disk: new DiskDevice(name, this.#loop, this.random.fork(`disk/${name}`), disk),
      context: this.#context,
      starts: 0,
      current: null,
      endpoint: null,
    };
    this.#machines.set(name, machine);
    return machine;
  }

  #getEndpoint(host: string): Endpoint {
    const endpoint = this.#machines.get(host)?.endpoint;
    if (endpoint) return endpoint;
    throw new TestingError(
      "OCTOPII_TESTING_STATE",
      `Machine ${host} does not exist. Start it with world.process() first.`,
    );
  }
}

/**
 * Creates a simulated world.
 *
 * A power failure keeps, loses or tears unsynced writes, but never tears a sector of 512 bytes. A
 * failed fsync may drop its data. A write copies its bytes at once, so reusing a buffer too early
 * is not detected. A killed process just stops responding, as with QUIC, unless you pass
 * `resetConnections`. The network has no congestion control, and its certificates authenticate
 * nothing.
 * @throws {TestingError} `OCTOPII_INVALID_ARGUMENT`, listing every invalid option.
 */
export function createSimulation(options: SimulationOptions): World {
  checkArgument("createSimulation()", "options", options, anObject);
  return new World(options);
}
