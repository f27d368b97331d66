import { isCoreError } from "../../../../packages/core/src/index.ts";
import { sleep } from "../../../../packages/internal/common/src/index.ts";
import { isLaneError } from "../../../../packages/shipping-lane/src/index.ts";
import type { RunContext } from "../../../../packages/testkit/simulator/src/cluster/fleet.ts";
import type { ClientHandlers } from "../../../../packages/testkit/simulator/src/cluster/simulated-member.ts";
import { getStack } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { SideTask } from "../../../../packages/testkit/simulator/src/service/service.ts";
import type { SimulatedProcess } from "../../../../packages/testkit/testing/src/index.ts";
import { connectClient, type RemoteClient } from "./connect-client.ts";

const directory = "/uploads";
/** File sizes in bytes, from empty to several chunks. */
const sizes = [0, 100, 5_000, 20_000];
const maxPauseMs = 1_000;

/**
 * Sends files from a client, and fetches them back. Each must reach only the member that its result
 * names, and return unchanged. On the healed cluster, a round trip must succeed.
 */
export class TransferChecker implements SideTask {
  /** The hosts to which each file was offered. */
  readonly #offers = new Map<string, string[]>();
  #run!: RunContext;
  #remote!: RemoteClient;
  #sending: Promise<void> | undefined;
  #isFaultPhase = true;

  getClientHandlers({ name: host, fileSystem }: SimulatedProcess): ClientHandlers {
    return {
      onOffer: async (offer) => {
        this.#offers.get(offer.name)?.push(host);
        await fileSystem.makeDirectory(directory);
        await offer.saveTo(`${directory}/${offer.name}`);
      },
      onRequest: (request) => request.sendFile(`${directory}/${request.name}`),
    };
  }

  start(run: RunContext): void {
    this.#run = run;
    this.#remote = connectClient(run, "uploader");
    this.#sending = this.#sendAll().catch((error) => run.violate("file transfer", getStack(error)));
  }

  stop(): void {
    this.#isFaultPhase = false;
  }

  async finish(): Promise<void> {
    await this.#sending;
    let isDone = !this.#remote.knowsMember();
    while (!isDone) isDone = await this.#tryRoundTrip();
    await this.#remote.client.close();
  }

  async #sendAll(): Promise<void> {
    while (this.#isFaultPhase) await this.#tryRoundTrip();
  }

  /** Returns whether it has succeeded. */
  async #tryRoundTrip(): Promise<boolean> {
    const { scheduler, random } = this.#remote.process;
    await sleep(scheduler, random.between(1, maxPauseMs));
    const { id } = random.pick(this.#run.fleet.members);
    try {
      await this.#sendAndFetch(random.chance(1, 2) ? "any" : id, random.bytes(random.pick(sizes)));
      return true;
    } catch (error) {
      if (!isLaneError(error) && !isCoreError(error)) throw error;
      this.#run.mark("client transfer: failed");
      return false;
    }
  }

  async #sendAndFetch(chosen: number | "any", content: Uint8Array): Promise<void> {
    const { client, process } = this.#remote;
    const name = `upload-${this.#offers.size + 1}`;
    const hosts: string[] = [];
    this.#offers.set(name, hosts);
    const { member: id } = await client.shippingLane.sendBytes(chosen, content, { name });
    const member = this.#run.fleet.find(id);
    if (hosts.join() !== member?.host || (chosen !== "any" && chosen !== id))
      throw new Error(`${name} for member ${chosen} reached [${hosts}], but its result has ${id}`);
    await client.shippingLane.fetchFile(id, name, `/${name}`);
    // A faulty disk may have changed the file between the two transfers.
    if (member.diskFaultCount > 0) return;
    const fetched = process.disk.readDurable(`/${name}`);
    if (fetched === null || Buffer.compare(fetched, content) !== 0)
      throw new Error(`the durable copy of ${name} differs from the ${content.length} bytes sent`);
    this.#run.mark("client transfer: fetched what was sent");
  }
}
