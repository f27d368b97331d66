import {
  type Files,
  isCoreError,
  isRejection,
  type Node,
  type StateMachine,
} from "../../../../packages/core/src/index.ts";
import {
  type AdminClient,
  connectAdmin,
  createStoreMachine,
} from "../../../../packages/extensions/store/src/admin.ts";
import {
  type EngineReader,
  isStoreError,
  memoryEngine,
  type Store,
} from "../../../../packages/extensions/store/src/index.ts";
import { noopLogger, sleep } from "../../../../packages/internal/common/src/index.ts";
import type { RunContext } from "../../../../packages/testkit/simulator/src/cluster/fleet.ts";
import { getStack } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { SideTask } from "../../../../packages/testkit/simulator/src/service/service.ts";
import type { SeededRandom } from "../../../../packages/testkit/testing/src/index.ts";
import { connectClient, type RemoteClient } from "../typed/connect-client.ts";
import { createContent, graceMs, refPrefix } from "../uploads/album.ts";
import { listRefs } from "./check-log.ts";
import { type Gallery, rowCount } from "./gallery.ts";

const meanPauseMs = 40;
const maxRequests = 90;
const pollMs = 100;
const maxWaitMs = 60_000;

/**
 * Acts as HTTP requests that upload a file, wait for up to several grace periods, and store it, and
 * as an operator who purges, imports and reverts. The healed cluster must end with exactly the
 * uploads that its rows refer to.
 */
export class StoreUploaders implements SideTask {
  /** The store of each node that has started. */
  readonly nodes: WeakMap<object, Store<Gallery>> = new WeakMap();
  /** One member of the healed cluster. */
  replica!: { readonly files: Files; readonly rows: EngineReader };
  readonly #random: SeededRandom;
  readonly #checkLog: () => void;
  /** Every reference that an upload has returned. */
  readonly #refs: string[] = [];
  #run!: RunContext;
  #remote!: RemoteClient;
  #admin!: AdminClient;
  #requests = 0;
  #isFaultPhase = true;

  constructor(random: SeededRandom, checkLog: () => void) {
    this.#random = random;
    this.#checkLog = checkLog;
  }

  start(run: RunContext): void {
    this.#run = run;
    this.#remote = connectClient(run, "uploader", "admin");
    const { process } = this.#remote;
    const { clock, scheduler, random } = process;
    this.#admin = connectAdmin(
      { addresses: run.fleet.members.map(({ address }) => address), requestTimeoutMs: 1_000 },
      { clock, scheduler, random, transport: process.createTransport(), logger: noopLogger },
    );
    this.#step();
  }

  stop(): void {
    this.#isFaultPhase = false;
  }

  async finish(): Promise<void> {
    const { world } = this.#run;
    await Promise.all([this.#remote.client.close(), this.#admin.close()]);
    for (const deadline = world.now() + maxWaitMs; ; await sleep(world.scheduler(), pollMs)) {
      const files = await listUploads(this.replica.files).catch(ignoreClusterError);
      if (files?.symmetricDifference(listRefs(this.replica.rows)).size === 0) break;
      if (world.now() <= deadline) continue;
      this.#checkLog();
      throw new Error("an unused upload stays");
    }
    this.#checkLog();
  }

  async checkRestored(start: (machine: StateMachine) => Promise<Node>): Promise<void> {
    const engine = memoryEngine();
    const node = await start(createStoreMachine("gallery", engine, this.#remote.process));
    const files = await listUploads(node.files);
    const refs = listRefs(engine);
    const [dangling] = refs.difference(files);
    if (dangling) this.#run.violate("store uploads: restore", `${dangling} has no file`);
    if (refs.size > 0) this.#run.mark("store uploads: restored");
  }

  #step(): void {
    if (!this.#isFaultPhase || this.#requests >= maxRequests) return;
    const { world, fleet } = this.#run;
    const random = this.#random;
    world.scheduler().setTimer(random.exponential(meanPauseMs), () => this.#step());
    if (fleet.leader() === null) return;
    if (random.chance(1, 5)) this.#track(this.#purge());
    if (random.chance(1, 4) && this.#refs.length > 0) this.#track(this.#writeOldRow());
    const { node, isStarted } = random.pick(fleet.members);
    const store = isStarted ? this.nodes.get(node as Node) : undefined;
    if (store !== undefined) this.#track(this.#attach(store, ++this.#requests));
  }

  async #attach(store: Store<Gallery>, number: number): Promise<void> {
    const random = this.#random;
    // Some requests repeat a recent content, whose file may be about to be deleted.
    const content = Math.max(0, number - (random.chance(1, 3) ? random.below(20) : 0));
    const { files } = random.chance(1, 4) ? this.#remote.client : store;
    const ref = await files.upload(createContent(content));
    this.#refs.push(ref);
    if (random.chance(1, 8)) return;
    await sleep(this.#run.world.scheduler(), random.exponential(2 * graceMs));
    // The process of `store` may have died meanwhile, so the command goes through a client.
    await this.#admin.command("attach", { number, ref });
    this.#run.mark("store uploads: stored");
  }

  /** Writes an earlier reference, with the call of `data import` or that of `data revert`. */
  async #writeOldRow(): Promise<void> {
    const random = this.#random;
    const value = random.pick(this.#refs.slice(-15));
    const row = { table: "photos", key: random.below(rowCount), value, expiresAt: Infinity };
    if (random.chance(1, 2)) {
      await this.#admin.importRows({ rows: [row], ifExists: "replace", validation: "lenient" });
      this.#run.mark("store uploads: imported");
    } else {
      await this.#admin.edit([{ ...row, skipSchema: true }]);
      this.#run.mark("store uploads: reverted");
    }
  }

  async #purge(): Promise<void> {
    const ignoreGrace = this.#random.chance(1, 4);
    const { deletedCount } = await this.#remote.client.purgeUploads({ ignoreGrace });
    if (deletedCount > 0) this.#run.mark("store uploads: purged");
  }

  #track(work: Promise<void>): void {
    const { mark, violate } = this.#run;
    work.catch((error: unknown) => {
      if (isStoreError(error, "OCTOPII_CORE_FILE_NOT_FOUND")) mark("store uploads: expired");
      else if (isRejection(error)) mark(`store uploads: ${error.code}`);
      else if (!isClusterError(error)) violate("store uploads: call", getStack(error));
    });
  }
}

const listUploads = async (files: Files): Promise<Set<string>> =>
  new Set((await files.list({ prefix: refPrefix })).map(({ name }) => name));

const isClusterError = (error: unknown): boolean =>
  isCoreError(error) || (isStoreError(error) && !/HANDLER|INVALID|UNKNOWN_NAME/.test(error.code));

function ignoreClusterError(error: unknown): undefined {
  if (!isClusterError(error)) throw error;
}
