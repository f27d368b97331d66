import type { EngineReader } from "../../../../packages/extensions/store/src/index.ts";
import { readRows } from "../../../../packages/testkit/simulator/src/store/stored-rows.ts";
import { type Code, getMarker } from "./define-build.ts";

/** Allows for a leader that applies a manifest a little later than the first replica. */
const marginOperations = 3;

interface State {
  /** The code in all manifests. */
  readonly declared: readonly Code[];
  /** The same, if it has the version of the data and no migration is running. */
  readonly current: readonly Code[];
  /** Once a later operation has committed, the leader has acted on the next state. */
  lastOperation: number;
}

/**
 * Follows the members' manifests. The leader acts on a manifest shortly after it has stored it, so
 * the checks get bounds on the code that counts.
 */
export class Declarations {
  readonly #codes: readonly Code[];
  /** The states that may still be in effect, oldest first. */
  #states: State[] = [];

  constructor(codes: readonly Code[]) {
    this.#codes = codes;
  }

  /**
   * Call it after each entry. The store must respect the code in `surely`, and may respect that in
   * `possibly`. `isServed` says whether some member could serve the data throughout.
   */
  update(
    rows: EngineReader,
    startedOperations: number,
  ): { surely: Code[]; possibly: Code[]; isServed: boolean } {
    type Schema = { version: number; isMigrating?: boolean };
    const schema = readRows<Schema>(rows, "$settings").get("schema");
    const declared = this.#readManifests(rows);
    const current = declared.filter(
      ({ version }) => version === schema?.version && !schema.isMigrating,
    );
    const previous = this.#states.at(-1);
    if (previous !== undefined) previous.lastOperation = startedOperations + marginOperations;
    const states = [...this.#states, { declared, current, lastOperation: Infinity }];
    const committed = readRows<number>(rows, "counters").get("operation") ?? 0;
    this.#states = states.filter(({ lastOperation }) => lastOperation >= committed);
    return {
      surely: current.filter((code) => states.every((state) => state.current.includes(code))),
      possibly: [...new Set(states.flatMap((state) => state.declared))],
      isServed: states.every((state) => state.current.length > 0),
    };
  }

  #readManifests(rows: EngineReader): Code[] {
    const manifests = readRows<{ tables: Map<string, unknown> }>(rows, "$manifests");
    return this.#codes.filter(({ build }) =>
      [...manifests.values()].some(({ tables }) => tables.has(getMarker(build))),
    );
  }
}
