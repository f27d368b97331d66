import { getErrorMessage, sleep } from "@octopii/common";
import type { Node } from "@octopii/core";
import type { Logger, Scheduler } from "@octopii/interfaces";
import { cborCodec, defineMethod, type Method, type RpcRouter } from "@octopii/rpc";
import type { StoreDefinition } from "../definition/definition.js";
import { StoreError } from "../definition/errors.js";
import type { EngineReader } from "../engine/engine.js";
import type { Handlers } from "../executor/handlers.js";
import type { Submitter, Transaction } from "../executor/transaction.js";
import { type CodeReport, chooseLeaders } from "./choose-leaders.js";
import { MigrationRun } from "./migration-run.js";
import {
  getSchema,
  isMatching,
  readSchema,
  type StoredSchema,
  setSchema,
} from "./stored-schema.js";

/** The dependencies of a {@link SchemaMigrator}. */
export interface SchemaDependencies {
  readonly definition: StoreDefinition;
  readonly cluster: Node;
  readonly engine: EngineReader;
  readonly executor: Submitter;
  readonly handlers: Handlers;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

export const reportMethod: Method<null, CodeReport> = defineMethod("octopii-store.v1.schema", {
  request: cborCodec<null>(),
  response: cborCodec<CodeReport>(),
});

/** How often the leader checks the voters' versions, and how long it waits for them. */
const pollMs = 500;
const transferTimeoutMs = 3_000;
/** A voter that misses a few polls is not a reason to fail requests. */
const maxQuietPolls = 4;

/**
 * Moves leadership to a node whose code can use the stored data, and runs migrations. Every node
 * stays eligible in elections, because the only one with the whole log may have the wrong code.
 */
export class SchemaMigrator {
  readonly #dependencies: SchemaDependencies;
  readonly #version: number;
  #migratesFrom: number;
  #failure: StoreError | null = null;
  #problem: StoreError | null = null;
  #transfers = 0;

  constructor(dependencies: SchemaDependencies, router: RpcRouter) {
    this.#dependencies = dependencies;
    const { definition } = dependencies;
    this.#version = definition.version;
    this.#migratesFrom = definition.version;
    while (definition.migrations[this.#migratesFrom] !== undefined) this.#migratesFrom--;
    router.handle(reportMethod, () => this.#report());
  }

  /** Whether this node's handlers may read its rows. */
  get isMatching(): boolean {
    const stored = readSchema(this.#dependencies.engine);
    return stored === undefined || isMatching(stored, this.#version);
  }

  /**
   * Returns why this leader cannot serve, or null if the schema is not the reason. Callers retry
   * `UNAVAILABLE`; the other errors need an operator.
   */
  explain(): StoreError | null {
    if (this.#problem !== null || this.isMatching) return this.#problem;
    const message = `The store is waiting for a migration, or for a leader whose code matches the stored schema. This node runs version ${this.#version}.`;
    return new StoreError("OCTOPII_UNAVAILABLE", message);
  }

  /** Resolves when this new leader may run handlers, or when `signal` aborts. */
  async prepare(signal: AbortSignal): Promise<void> {
    try {
      for (let polls = 0; !signal.aborted; polls++) {
        // A transaction, because the predecessor check validates what it reads.
        const stored = await this.#dependencies.executor.submit((tx) => this.#claim(tx));
        if (stored === null) return;
        const reports = await this.#poll(signal);
        const leaders = this.#choose(stored, reports);
        if (leaders.some(({ id }) => id === this.#dependencies.cluster.id)) {
          if (await this.#migrate(signal)) continue;
          // After the first failure, another node may still be able to serve.
          if (reports[0]?.hasFailed) this.#problem = this.#failure;
        } else if (leaders.length > 0) await this.#transfer(leaders, signal);
        else if (polls >= maxQuietPolls) this.#reportMismatch(stored, reports);
        await this.#sleep(signal);
      }
    } finally {
      this.#problem = null;
    }
  }

  /** While this node executes, waits for a majority to run a newer version and hands over to it. */
  async awaitUpgrade(signal: AbortSignal): Promise<void> {
    this.#failure = null;
    for (await this.#sleep(signal); !signal.aborted; await this.#sleep(signal)) {
      const leaders = this.#choose({ version: this.#version }, await this.#poll(signal));
      if (leaders.some(({ version }) => version > this.#version))
        await this.#transfer(leaders, signal);
    }
  }

  /** Returns null if the data matches this code, which a new store does. */
  #claim(tx: Transaction): StoredSchema | null {
    const stored = getSchema(tx);
    if (stored !== undefined && !isMatching(stored, this.#version)) return stored;
    if (stored === undefined || stored.isMigrating) setSchema(tx, { version: this.#version });
    return null;
  }

  /** Runs the remaining steps, and returns false if one throws. */
  async #migrate(signal: AbortSignal): Promise<boolean> {
    const { executor, logger } = this.#dependencies;
    if (this.#failure === null) logger.info({ version: this.#version }, "Migration started");
    let run: MigrationRun | undefined;
    while (!signal.aborted) {
      const result = await executor.submit((tx) => this.#step(tx, run));
      if (result instanceof MigrationRun) {
        run = result;
        continue;
      }
      if (result === "done") logger.info({ version: this.#version }, "Migration finished");
      if (result === "done") break;
      if (result === "more") this.#problem = null;
      else {
        if (result.message !== this.#failure?.message)
          logger.error({ error: result }, "Migration failed");
        this.#failure = result;
        return false;
      }
    }
    return true;
  }

  /** Runs a step of `run`. If the next migration is another, begins that one and returns it. */
  #step(tx: Transaction, run?: MigrationRun): "more" | "done" | MigrationRun | StoreError {
    const { definition, handlers } = this.#dependencies;
    const stored = getSchema(tx) as StoredSchema;
    const target = stored.version + 1;
    const migration = definition.migrations[target];
    if (migration === undefined) return "done";
    if (run?.version !== target) return new MigrationRun(tx, target, migration, handlers);
    try {
      run.step(tx, stored.cursor, (cursor) => {
        const progress =
          cursor === undefined ? { version: target } : { version: stored.version, cursor };
        setSchema(tx, { ...progress, isMigrating: true });
      });
      return "more";
    } catch (cause) {
      const message = `The migration to schema version ${target} failed. Deploy a corrected migration, which continues at the failed step. Cause: ${getErrorMessage(cause)}`;
      return new StoreError("OCTOPII_STORE_MIGRATION_FAILED", message, {
        cause,
        details: { version: target },
      });
    }
  }

  #report(): CodeReport {
    const { id } = this.#dependencies.cluster;
    return {
      id,
      version: this.#version,
      migratesFrom: this.#migratesFrom,
      hasFailed: this.#failure !== null,
    };
  }

  #getVoters(): number[] {
    const members = this.#dependencies.cluster.status().members;
    return members.filter(({ membership }) => membership !== "learner").map(({ id }) => id);
  }

  /** Returns the reports of this node and of the other voters that respond, in that order. */
  async #poll(signal: AbortSignal): Promise<CodeReport[]> {
    const { cluster } = this.#dependencies;
    const calls = this.#getVoters()
      .filter((id) => id !== cluster.id)
      .map(async (id) => cluster.call(id, reportMethod, null, { timeoutMs: pollMs, signal }));
    const results = await Promise.allSettled(calls);
    return [
      this.#report(),
      ...results.flatMap((one) => (one.status === "fulfilled" ? [one.value] : [])),
    ];
  }

  #choose(stored: StoredSchema, reports: CodeReport[]): CodeReport[] {
    return chooseLeaders(stored, reports, this.#getVoters().length);
  }

  async #transfer(leaders: CodeReport[], signal: AbortSignal): Promise<void> {
    const { cluster, logger } = this.#dependencies;
    if (signal.aborted) return;
    // Takes turns, because one of them may be too far behind.
    const { id, version } = leaders[this.#transfers++ % leaders.length] as CodeReport;
    this.#problem = null;
    logger.info({ target: id, version }, "Transferring leadership to another schema version");
    try {
      await cluster.transferLeadership(id, { timeoutMs: transferTimeoutMs, signal });
    } catch (error) {
      if (!signal.aborted)
        logger.warn({ error, target: id }, "Leadership transfer failed; retrying");
    }
  }

  #reportMismatch(stored: StoredSchema, reports: CodeReport[]): void {
    const versions = reports
      .map(({ id, version }) => `node ${id} runs version ${version}`)
      .join(", ");
    const state = stored.cursor === undefined ? "" : `, partly migrated to ${stored.version + 1}`;
    const message = `No reachable voter can use the stored data, which has schema version ${stored.version}${state}: ${versions}. ${getRemedy(stored, reports)}`;
    if (message === this.#problem?.message) return;
    const details = { storedVersion: stored.version };
    this.#problem = new StoreError("OCTOPII_STORE_SCHEMA_MISMATCH", message, { details });
    this.#dependencies.logger.error({ error: this.#problem }, "Schema version mismatch");
  }

  #sleep(signal: AbortSignal): Promise<void> {
    return sleep(this.#dependencies.scheduler, pollMs, signal);
  }
}

function getRemedy(stored: StoredSchema, reports: CodeReport[]): string {
  const newer = reports.filter(({ version }) => version > stored.version);
  const incomplete = newer.find(({ migratesFrom }) => migratesFrom > stored.version);
  if (incomplete !== undefined)
    return `The code of node ${incomplete.id} has no migrations[${incomplete.migratesFrom}]. Add it and deploy again.`;
  if (newer.length > 0) return "Deploy the same new version on a majority of the voters.";
  const needed = stored.version + (stored.cursor === undefined ? 0 : 1);
  return `A migration cannot be undone. Deploy version ${needed} or later.`;
}
