import type { Node } from "@octopii/core";
import type { Scheduler } from "@octopii/interfaces";
import type { QueryOptions } from "../definition/store.js";
import type { StoreMachine } from "../machine/store-machine.js";
import { type ReadTransaction, ReadView } from "./transaction.js";

const emptyQuery = new Uint8Array(0);

/** Reads the committed rows of this node. It never sees the overlay. */
export class Reads {
  readonly #machine: StoreMachine;
  readonly #cluster: Pick<Node, "query">;
  readonly #scheduler: Scheduler;
  /** The barrier that starts in the next turn. One that has started may miss a recent write. */
  #nextBarrier: Promise<unknown> | null = null;

  constructor(machine: StoreMachine, cluster: Pick<Node, "query">, scheduler: Scheduler) {
    this.#machine = machine;
    this.#cluster = cluster;
    this.#scheduler = scheduler;
  }

  /** Resolves when {@link read} meets the consistency level. Calls without options share one. */
  barrier(options?: QueryOptions): Promise<unknown> {
    if (options !== undefined) return this.#cluster.query(emptyQuery, options);
    this.#nextBarrier ??= new Promise((resolve) =>
      this.#scheduler.nextTurn(() => {
        this.#nextBarrier = null;
        resolve(this.#cluster.query(emptyQuery));
      }),
    );
    return this.#nextBarrier;
  }

  /** Runs `work` on the rows that this node has applied so far. */
  read<T>(work: (tx: ReadTransaction) => T): T {
    const { engine, head } = this.#machine;
    const view = new ReadView(engine, head.time, head.revision);
    try {
      return work(view);
    } finally {
      view.close();
    }
  }
}
