import { isCoreError } from "../../../../packages/core/src/index.ts";
import { sleep } from "../../../../packages/internal/common/src/index.ts";
import type { RunContext } from "../../../../packages/testkit/simulator/src/cluster/fleet.ts";
import { getStack } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { SideTask } from "../../../../packages/testkit/simulator/src/service/service.ts";
import { connectClient, type RemoteClient } from "./connect-client.ts";
import { defineLedger, firstBuild } from "./define-ledger.ts";

const pollMs = 50;

/**
 * Follows the number of receipts from a client. Each result must be newer than the one before it,
 * and the last one must be that of the healed cluster.
 */
export class LiveQueryChecker implements SideTask {
  readonly #getLatestCount: () => number;
  #run!: RunContext;
  #remote!: RemoteClient;
  #following: Promise<void> | undefined;
  #count = -1;

  /** @param getLatestCount - Returns the highest number of receipts that any replica has had. */
  constructor(getLatestCount: () => number) {
    this.#getLatestCount = getLatestCount;
  }

  start(run: RunContext): void {
    this.#run = run;
    this.#remote = connectClient(run, "subscriber");
    this.#following = this.#follow().catch((error) => run.violate("live query", getStack(error)));
  }

  async finish(): Promise<void> {
    const { client, process, knowsMember } = this.#remote;
    if (knowsMember()) {
      while (this.#count !== this.#getLatestCount()) await sleep(process.scheduler, pollMs);
      this.#run.mark("live query: reached the last state");
    }
    await client.close();
    await this.#following;
  }

  /** Starts again after the one error that a deploy is documented to cause. */
  async #follow(): Promise<void> {
    for (let version = 1; ;) {
      try {
        return await this.#followAs(version);
      } catch (error) {
        if (isCoreError(error, "OCTOPII_SCHEMA_MISMATCH")) version++;
        else throw error;
      }
    }
  }

  async #followAs(version: number): Promise<void> {
    const { client } = this.#remote;
    const caller = { ...firstBuild, version };
    let minCount = this.#getLatestCount();
    let address: string | null = null;
    for await (const count of defineLedger(caller).live(client, "count", caller)) {
      if (count < minCount) throw new Error(`yielded ${count}, but ${minCount} or more was due`);
      if (address !== null && address !== client.preferredAddress)
        this.#run.mark("live query: moved to another member");
      address = client.preferredAddress;
      minCount = count + 1;
      this.#count = count;
    }
  }
}
