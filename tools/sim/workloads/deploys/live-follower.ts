import type { LiveResult, Store } from "../../../../packages/extensions/store/src/index.ts";
import type { Scheduler } from "../../../../packages/interfaces/src/index.ts";
import { getErrorCode } from "../../../../packages/internal/common/src/index.ts";

const retryMs = 200;

/** Follows the live query `writes` on every node, whatever its code. */
export class LiveFollower {
  /** The last result or error of each node. */
  readonly #latest = new Map<Store, unknown>();

  /** Subscribes until the node is closed or its process dies. */
  follow(node: Store, scheduler: Scheduler): void {
    const read = async (): Promise<void> => {
      const results: AsyncIterable<LiveResult<number>> = Reflect.get(node.live, "writes")();
      for await (const { result } of results) this.#latest.set(node, result);
    };
    read().catch((error: unknown) => {
      this.#latest.set(node, error);
      if (getErrorCode(error) !== "OCTOPII_CLOSED")
        scheduler.setTimer(retryMs, () => this.follow(node, scheduler));
    });
  }

  /** Describes the node's subscription if it has yet to yield `expected`, or returns null. */
  findLag(node: Store, expected: number): string | null {
    const latest = this.#latest.get(node);
    return latest === expected ? null : `a live query to yield ${expected} (it has ${latest})`;
  }
}
