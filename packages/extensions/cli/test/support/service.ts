import { mkdtempSync, rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { continuousBackup } from "@octopii/backup";
import { noopLogger } from "@octopii/common";
import {
  createNode,
  defineStateMachine,
  type Node,
  type NodeOptions,
  Rejection,
  type Replicated,
  readEnvironment,
  type StateMachine,
} from "@octopii/core";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, onTestFinished, vi } from "vitest";
import { octopii } from "./in-process.ts";

/** A replicated integer that uses no store. */
export interface Counter {
  create(): StateMachine;
  client(target: Replicated): { add(amount: number): Promise<number>; total(): Promise<number> };
}

export const typedCounter: Counter = defineStateMachine({
  name: "counter",
  state: { total: 0 },
  commands: {
    add(state, amount: number) {
      if (amount < 0) throw new Rejection("The amount is negative.", { code: "NEGATIVE" });
      if (amount > 1e6) throw new Rejection("It takes too long.", { code: "OCTOPII_TIMEOUT" });
      if (typeof amount !== "number") throw new TypeError("The amount is no number.");
      state.total += amount;
      return state.total;
    },
  },
  queries: { total: (state) => state.total },
});

const encode = (value: number): Uint8Array => Buffer.from(String(value));
const decode = (bytes: Uint8Array): number => Number(Buffer.from(bytes).toString());

export const handWrittenCounter: Counter = {
  create() {
    let total = 0;
    return {
      name: "counter",
      apply(command) {
        total += decode(command);
        return encode(total);
      },
      query: () => encode(total),
      digest: () => String(total),
      snapshot: () => [encode(total)],
      async restore(chunks) {
        const parts: Uint8Array[] = [];
        for await (const chunk of chunks) parts.push(chunk.slice());
        total = decode(Buffer.concat(parts));
      },
    };
  },
  client: (target) => ({
    add: async (amount) => decode(await target.propose(encode(amount))),
    total: async () => decode(await target.query(encode(0))),
  }),
};

export const pollOptions = { timeout: 60_000 };

/** Runs a command that must succeed, and returns its stdout. */
export async function operate(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await octopii(...args);
  expect(code, `octopii ${args.join(" ")}: ${stdout}${stderr}`).toBe(0);
  return stdout;
}

/** The nodes of an application, configured with the variables of the operations guide. */
export class Service {
  readonly addresses = new Map<number, string>();
  readonly #root = mkdtempSync(join(tmpdir(), "octopii-service-"));
  readonly #nodes = new Map<number, Node>();
  readonly #counter: Counter;

  constructor(counter: Counter) {
    this.#counter = counter;
    onTestFinished(async () => {
      await this.stop(...this.#nodes.keys());
      vi.unstubAllEnvs();
      await rm(this.#root, { recursive: true, force: true, maxRetries: 5 });
    });
  }

  static async create(counter: Counter, ids: number[]): Promise<Service> {
    const service = new Service(counter);
    await operate("certs", "secret", "--cluster", "shop", "--out", service.locate("shop.secret"));
    vi.stubEnv("OCTOPII_CLUSTER", "shop");
    vi.stubEnv("OCTOPII_SECRET_FILE", service.locate("shop.secret"));
    vi.stubEnv("OCTOPII_TRANSPORT_OPTIONS_IDLE_TIMEOUT_MS", "5000");
    await service.list(...ids);
    return service;
  }

  locate(name: string): string {
    return join(this.#root, name);
  }

  getNode(id: number): Node {
    return this.#nodes.get(id) as Node;
  }

  /** Sets the members for later starts and commands. */
  async list(...ids: number[]): Promise<void> {
    for (const id of ids)
      if (!this.addresses.has(id)) this.addresses.set(id, `127.0.0.1:${await reservePort()}`);
    vi.stubEnv("OCTOPII_MEMBERS", ids.map((id) => `${id}=${this.addresses.get(id)}`).join());
  }

  /** Sets the variables of one node's host. */
  select(id: number): void {
    vi.stubEnv("OCTOPII_ID", String(id));
    vi.stubEnv("OCTOPII_DIRECTORY", this.locate(`data-${id}`));
  }

  /** Starts or restarts nodes together, and waits until they serve. */
  async start(ids: number[], options: Partial<NodeOptions> = {}): Promise<void> {
    await Promise.all(ids.map((id) => this.launch(id, options)));
    for (const id of ids) {
      await expect.poll(() => this.read(id), pollOptions).toBeTypeOf("number");
      await expect.poll(() => this.getNode(id).status().isRecovering, pollOptions).toBe(false);
    }
  }

  async launch(
    id: number,
    options: Partial<NodeOptions>,
    stateMachine = this.#counter.create(),
  ): Promise<void> {
    await this.stop(id);
    this.select(id);
    // A short backoff shortens a single node's wait for other members before it creates a cluster.
    const quick = this.addresses.size === 1 && { tuning: { reconnectMaxMs: 10 } };
    const node = createNode({ ...readEnvironment(), ...quick, ...options } as NodeOptions, {
      stateMachine,
      continuousBackup,
      logger: noopLogger,
    });
    this.#nodes.set(id, node);
    await node.start();
  }

  async stop(...ids: number[]): Promise<void> {
    await Promise.all(ids.map(async (id) => this.#nodes.get(id)?.close()));
  }

  async loseDisks(...ids: number[]): Promise<void> {
    await this.stop(...ids);
    for (const id of ids) rmSync(this.locate(`data-${id}`), { recursive: true });
  }

  /** Restores nodes into empty directories, and starts them. */
  async restore(ids: number[], ...args: string[]): Promise<void> {
    await this.loseDisks(...ids);
    for (const id of ids) {
      this.select(id);
      await operate("restore", ...args);
    }
    await this.start(ids);
  }

  /** Writes through node 1, in a session, so that an election does not fail the call. */
  async add(amount: number): Promise<number> {
    return this.#counter.client(await this.getNode(1).openSession()).add(amount);
  }

  read(id: number): Promise<number> {
    return this.#counter.client(this.getNode(id)).total();
  }
}
