import { isNewer, type Release } from "@octopii/machine-common";
import type { EngineReader } from "../data/engine/engine.ts";
import { createRevisionError, createUnavailableError, StoreError } from "../definition/errors.ts";
import { toRowSource } from "../execution/executor/overlay.ts";
import type { Manifest } from "./manifest.ts";
import type { CallerRelease } from "./release.ts";
import { getNeededVersion, isMatching, readSchema, type StoredSchema } from "./stored-schema.ts";

/**
 * Compares a caller's release with this node's code and the stored schema, to decide whether the
 * node may serve it. During a rolling deploy, a call must not run on code that is older than its
 * caller's (invariant: no older code).
 */
export class ReleaseGate {
  readonly manifest: Manifest;
  readonly release: Release;
  readonly #engine: EngineReader;
  #members: readonly Manifest[] = [];
  /** The tables whose defaults a call has waited for, until a leader has their schema. */
  readonly #awaitedTables = new Set<string>();

  constructor(manifest: Manifest, engine: EngineReader) {
    const { version, number } = manifest;
    this.manifest = manifest;
    this.release = { version, number };
    this.#engine = engine;
  }

  /** The manifests of the members whose calls are served. Current only on a serving leader. */
  get members(): readonly Manifest[] {
    return this.#members;
  }

  setMembers(manifests: readonly Manifest[]): void {
    this.#members = manifests.filter((one) => this.findObsoleteError(one) === null);
  }

  /** Whether a member that may lead declares a command with another schema than this node does. */
  hasOtherCommand(name: string): boolean {
    const own = this.manifest;
    return this.#members.some(
      ({ version, commands }) =>
        version >= own.version &&
        commands.has(name) &&
        commands.get(name) !== own.commands.get(name),
    );
  }

  /** Whether a member declares a job type with another schema than this node does. */
  hasOtherJob(name: string): boolean {
    const own = this.manifest.jobs.get(name)?.input;
    return this.#members.some(({ jobs }) => jobs.has(name) && jobs.get(name)?.input !== own);
  }

  /**
   * Whether a worker may claim jobs of a type. One with a lower `version` or `release` may not
   * understand their inputs, so it claims only while a member still runs its code, and only the
   * jobs that this node would not run.
   * @param isRunHere - Whether this node has a worker for the type.
   */
  mayClaim(worker: CallerRelease, name: string, isRunHere: boolean): boolean {
    const own = this.release;
    const { version = own.version, number = own.number } = worker;
    if (!isNewer(own, { version, number })) return true;
    if (isRunHere) return false;
    return this.#members.some(
      (one) => one.version === version && one.number === number && one.jobs.has(name),
    );
  }

  /**
   * Returns `SCHEMA_MISMATCH` if the data was migrated past the caller's version, otherwise null.
   */
  findObsoleteError(
    { version }: CallerRelease,
    stored: StoredSchema | undefined = readSchema(this.#engine),
  ): StoreError | null {
    if (stored === undefined || version === undefined) return null;
    if (version >= (stored.minCallerVersion ?? stored.version)) return null;
    const isPartial = stored.cursor !== undefined;
    const needed = getNeededVersion(stored);
    const message = `The caller has schema version ${version}, but the data is ${isPartial ? "partly " : ""}migrated to ${needed}. Deploy version ${needed} or later to the caller.`;
    const details = { storedVersion: stored.version };
    return new StoreError("OCTOPII_SCHEMA_MISMATCH", message, { details });
  }

  /** Returns a retryable error if the caller's code is newer than this node's. */
  findNewerError(caller: CallerRelease): StoreError | null {
    if (!isNewer(caller, this.release)) return null;
    const remedy =
      (caller.version ?? 0) > this.release.version
        ? `Its migration is running, or starts when a majority of the voters runs version ${caller.version}.`
        : "Deploy the caller's release on a voter, or see the leader's log for why it does not lead.";
    return createUnavailableError(
      `The caller's code is newer than the leader's, so the call did not run. ${remedy}`,
    );
  }

  /**
   * Notes that a call waits for the leader to write a default of this node's schema. A leader with
   * another schema never would, so {@link canQuery} then leaves the queries to that leader.
   */
  awaitDefaults(table: string): void {
    this.#awaitedTables.add(table);
  }

  /**
   * Whether this node may run a caller's queries. Its code must match the stored schema version and
   * be no older than the caller's. For a client that states no release, the code must also be no
   * older than the leader's.
   * @throws {StoreError} `SCHEMA_MISMATCH`.
   */
  canQuery(caller: CallerRelease): boolean {
    const stored = readSchema(this.#engine);
    const obsolete = this.findObsoleteError(caller, stored);
    if (obsolete !== null) throw obsolete;
    if (stored !== undefined && !isMatching(stored, this.release.version)) return false;
    if (caller.number === undefined && this.#isBehind(stored)) return false;
    return !isNewer(caller, this.release) && !this.#awaitsOtherSchema();
  }

  /**
   * Whether the caller is a remote client that may be newer than this node. A table that this node
   * does not know may then be valid, so a watch on it must not fail with `UNKNOWN_NAME`.
   */
  mayLackTables(caller: CallerRelease): boolean {
    if (isNewer(caller, this.release)) return true;
    return caller.number === undefined && this.#isBehind(readSchema(this.#engine));
  }

  /**
   * Checks that the changes after `revision` have the format that the caller expects.
   * @throws {StoreError} `SCHEMA_MISMATCH`, `UNAVAILABLE` or `REVISION_UNAVAILABLE`.
   */
  checkWatch(caller: CallerRelease, table: string, revision: number): void {
    const stored = readSchema(this.#engine);
    const { version } = caller;
    // A caller that accepts any version also accepts the changes of a migration.
    if (stored === undefined || version === undefined) return;
    const obsolete = this.findObsoleteError(caller, stored);
    if (obsolete !== null) throw obsolete;
    if (version > stored.version || stored.cursor !== undefined) {
      throw createUnavailableError(
        `The watch is waiting for the migration of schema version ${stored.version}.`,
      );
    }
    const { migratedAt: oldestRevision = 0 } = stored;
    if (revision >= oldestRevision) return;
    const problem = `Revision ${revision} precedes the migration to schema version ${version}.`;
    throw createRevisionError(problem, { table, oldestRevision });
  }

  #awaitsOtherSchema(): boolean {
    if (this.#awaitedTables.size === 0) return false;
    const { tables } = toRowSource(this.#engine).catalog;
    for (const name of this.#awaitedTables)
      if (tables.get(name)?.backfill?.fields[0] === this.manifest.tables.get(name)?.schema)
        this.#awaitedTables.delete(name);
    return this.#awaitedTables.size > 0;
  }

  /** Whether the last leader that served has newer code than this node. */
  #isBehind(stored: StoredSchema | undefined): boolean {
    return stored?.leader !== undefined && isNewer(stored.leader, this.release);
  }
}
