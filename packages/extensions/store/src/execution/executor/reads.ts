import type { Node, QueryOptions } from "@octopii/core";
import type { StoreMachine } from "../../data/machine/store-machine.ts";
import type { RowSource } from "../../data/tables/row-access.ts";
import type { StoreClock } from "./store-clock.ts";
import { ReadTransaction } from "./transaction.ts";

const emptyQuery = new Uint8Array(0);

/** Reads the rows that this node has applied. It never sees a leader's uncommitted writes. */
export class Reads {
  readonly #machine: StoreMachine;
  readonly #cluster: Pick<Node, "query">;
  readonly #clock: StoreClock;

  constructor(machine: StoreMachine, cluster: Pick<Node, "query">, clock: StoreClock) {
    this.#clock = clock;
    this.#machine = machine;
    this.#cluster = cluster;
  }

  /** Like {@link read}, but returns undefined instead of throwing if the rows are damaged. */
  readIfIntact<T>(work: (tx: ReadTransaction) => T): T | undefined {
    return this.#machine.rows.readIfIntact(() => this.read(work));
  }

  /** Waits until this node has applied enough for {@link read} to have the given consistency. */
  barrier(options?: QueryOptions): Promise<unknown> {
    return this.#cluster.query(emptyQuery, options);
  }

  /**
   * Runs `work` on the rows that this node has applied so far.
   * @param source - A wrapper around those rows, for example one that records which keys are read.
   * @throws {StoreError} `UNAVAILABLE` if the rows are damaged, even if `work` caught that error.
   */
  read<T>(work: (tx: ReadTransaction) => T, source: RowSource = this.#machine): T {
    const { rows, head } = this.#machine;
    const view = new ReadTransaction(source, this.#clock.now(), head.revision);
    try {
      return work(view);
    } finally {
      view.close();
      rows.expectReadable();
    }
  }
}
