import type { SeededRandom, SimulatedProcess } from "@octopii/testing";
import type { RunContext } from "./fleet.ts";

const meanMsBetweenFaults = 500;
/** Longer than the shortest lease of a job. */
const maxFaultMs = 2_500;

interface Closable {
  close(): Promise<void>;
}

/**
 * Processes that only hold a client. They are killed, paused and partitioned until {@link stop}. A
 * fault may outlast the fault phase, so that a worker returns to a cluster that has moved on.
 */
export class WorkerProcesses {
  readonly #context: RunContext;
  readonly #connect: (process: SimulatedProcess, random: SeededRandom) => Closable;
  /** The client of each process that is alive. */
  readonly #clients = new Map<SimulatedProcess, Closable>();
  #isStopped = false;
  #isClosed = false;

  constructor(
    context: RunContext,
    connect: (process: SimulatedProcess, random: SeededRandom) => Closable,
  ) {
    this.#context = context;
    this.#connect = connect;
  }

  start(count: number): void {
    const { world } = this.#context;
    for (let number = 1; number <= count; number++) {
      const name = `w${number}`;
      const process = world.process(name, {
        identity: { name, cluster: "simulated", nodeId: null, role: "read-write" },
      });
      this.#run(process, world.random.fork(`worker ${number}`));
    }
  }

  /** Begins no further fault. */
  stop(): void {
    this.#isStopped = true;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const process of this.#clients.keys()) process.resume();
    await Promise.all([...this.#clients.values()].map((client) => client.close()));
  }

  #run(process: SimulatedProcess, random: SeededRandom): void {
    const { world, plan } = this.#context;
    if (!this.#clients.has(process)) this.#clients.set(process, this.#connect(process, random));
    if (plan.faults.length === 0) return;
    world.scheduler().setTimer(random.exponential(meanMsBetweenFaults), () => {
      if (this.#isStopped) return;
      const undo = this.#inject(process, random);
      world.scheduler().setTimer(random.between(5, maxFaultMs), () => {
        if (!this.#isClosed) this.#run(undo(), random);
      });
    });
  }

  /** Returns a function that ends the fault, and returns the process that then runs. */
  #inject(process: SimulatedProcess, random: SeededRandom): () => SimulatedProcess {
    const { world, fleet, mark } = this.#context;
    const kind = random.pick(["killed", "paused", "partitioned"]);
    mark(`worker ${kind}`);
    if (kind === "killed") {
      this.#clients.delete(process);
      process.kill({ resetConnections: random.chance(1, 2) });
      return () => process.restart();
    }
    const hosts = fleet.members.map(({ host }) => host);
    const partition = kind === "paused" ? null : world.network.partition([process.name], hosts);
    if (partition === null) process.pause();
    return () => {
      partition?.heal();
      process.resume();
      return process;
    };
  }
}
