import {
  concatBytes,
  getErrorMessage,
  hashWord,
  objectOrEmpty,
  type Release,
} from "@octopii/common";
import { encodeRejection } from "../../protocol/encode-rejection.js";
import { CoreError, configurationError } from "../../types/errors.js";
import { type ScreenHooks, type ScreenHost, screenKey } from "../../types/screened.js";
import { isRejection, type Restorable } from "../../types/state-machine.js";
import { decodeCall, encodeFailure, encodeResult, type HandlerNames } from "./call-codec.js";
import { checkCaller, deployWaitError } from "./check-caller.js";
import { hashState } from "./hash-state.js";
import type { Step } from "./pending-entries.js";
import { ReplicatedState } from "./replicated-state.js";
import { type Handler, runCommand, runHandler } from "./run-handler.js";
import { validateState } from "./state-codec.js";
import { findDelta } from "./state-delta.js";
import type { StateUpgrader } from "./state-upgrader.js";
import { checkEntryFormat, emptyRoot, encodeEntry, type Root } from "./stored-format.js";

/** One release of the application's code. */
export interface TypedCode {
  readonly name: string;
  readonly release: Release;
  readonly commands: Readonly<Record<string, Handler>>;
  readonly queries: Readonly<Record<string, Handler>>;
  readonly upgrader: StateUpgrader;
}

/** An entry that the leader may log. A rejection has no step. */
interface Draft {
  readonly entry: Uint8Array;
  readonly step?: Step;
  /** The size of the largest collection that the step has copied. */
  readonly items?: number;
}

const maxMessageLength = 500;
/** Each command logs at most one error in this time, so a caller cannot flood the log. */
const errorIntervalMs = 1_000;
/** Copying a collection of this size limits a cluster to a few hundred commands a second. */
const largeCollectionItems = 10_000;
const largeCollectionWarning =
  "A command copied a large collection, which slows the cluster; split it into nested maps, or use @octopii/store or a plain StateMachine";

/** Creates one replica of a `defineStateMachine` definition. */
export function createTypedReplica(code: TypedCode): Restorable & { [screenKey]: ScreenHooks } {
  const state = new ReplicatedState();
  const replica = new TypedReplica(code, state);
  return {
    name: code.name,
    [screenKey]: replica,
    apply: (entry) => state.apply(entry),
    query: (request) => replica.query(request),
    snapshot: () => ({ chunks: [state.snapshot()] }),
    async restore(chunks) {
      const parts: Uint8Array[] = [];
      for await (const chunk of chunks) parts.push(chunk);
      state.restore(concatBytes(parts));
    },
  };
}

/**
 * Runs the application's code on a {@link ReplicatedState}. States are immutable, so running a
 * command or a migration changes nothing. It only produces the entry that does.
 */
class TypedReplica implements ScreenHooks {
  readonly release: Release;
  readonly checkFormat = checkEntryFormat;
  readonly #code: TypedCode;
  readonly #state: ReplicatedState;
  readonly #valid = new WeakMap<object, number>();
  readonly #loggedErrors = new Map<string, { readonly at: number; suppressed: number }>();
  #host!: ScreenHost;
  #hasWarned = false;

  constructor(code: TypedCode, state: ReplicatedState) {
    this.release = code.release;
    this.#code = code;
    this.#state = state;
  }

  get stateVersion(): number {
    return this.#state.version;
  }

  attach(host: ScreenHost): void {
    this.#host = host;
    const { length } = this.#draftUpgrade(emptyRoot).entry;
    if (length > host.maxEntryBytes)
      throw configurationError([
        `the initial state takes ${length} bytes in the log, which exceeds maxEntryBytes (${host.maxEntryBytes}). Load that data with commands, or raise the limit on every node`,
      ]);
  }

  isOrphan(entry: Uint8Array): boolean {
    return this.#state.isOrphan(entry);
  }

  captureDigest(): () => number {
    const { state, schema } = this.#state.root;
    return () => hashWord(hashState(state), hashState(schema));
  }

  query(request: Uint8Array): Uint8Array {
    const { name, input, release } = decodeCall(request);
    checkCaller(release, this.release, this.stateVersion);
    if (name === null) return encodeResult(this.#listHandlers());
    const handler = this.#findHandler("queries", name);
    const { state } = this.#explainUpgrade(() => this.#code.upgrader.upgrade(this.#state.root));
    return encodeResult(runHandler(name, handler, state, input));
  }

  screen(request: Uint8Array, isIdle: boolean): Uint8Array {
    const base = this.#getBase(isIdle);
    const { name, input, release } = decodeCall(request);
    checkCaller(release, this.release, this.stateVersion);
    const { version } = this.release;
    if (base.schema.version !== version)
      throw deployWaitError(
        `The state is not migrated to version ${version} yet. The migration starts when a majority of the voters runs that version. If it does not, see the alarm deployStuck.`,
      );
    const draft = this.#draftCommand(base, name ?? "", input);
    const { maxEntryBytes } = this.#host;
    if (draft.entry.length <= maxEntryBytes) return this.#push(draft);
    const message = `The changes and the result of ${name}() take ${draft.entry.length} bytes, which exceeds maxEntryBytes (${maxEntryBytes}). Change or return less, or raise the limit on every node.`;
    return this.#push(this.#draft(base, base, encodeFailure("OCTOPII_TOO_LARGE", message)));
  }

  screenMigration(isIdle: boolean): Uint8Array {
    return this.#push(this.#draftMigration(this.#getBase(isIdle)));
  }

  tryMigration(): void {
    this.#draftMigration(this.#state.root);
  }

  /** Returns the state after the pending entries. */
  #getBase(isIdle: boolean): Root {
    const { pending } = this.#state;
    if (isIdle) pending.clear();
    return pending.root ?? this.#state.root;
  }

  get #nextPosition(): number {
    return this.#state.position + this.#state.pending.length;
  }

  #push({ entry, step, items = 0 }: Draft): Uint8Array {
    if (items > largeCollectionItems && !this.#hasWarned) {
      this.#hasWarned = true;
      this.#host.logger.warn({ stateMachine: this.#code.name, items }, largeCollectionWarning);
    }
    this.#state.pending.push(entry, step, items);
    return entry;
  }

  /** @throws {TypeError} if the new state is not plain, frozen data. */
  #draft(base: Root, root: Root, result: Uint8Array): Draft {
    const schema = root.schema === base.schema ? null : root.schema;
    // Encoding the changes refuses class instances, functions and cycles.
    const entry = encodeEntry(this.#nextPosition, [
      findDelta(base.state, root.state),
      result,
      schema,
    ]);
    const items = root === base ? 0 : validateState(root.state as object, this.#valid);
    return { entry, step: { root, result }, items };
  }

  #draftCommand(base: Root, name: string, input: unknown): Draft {
    const handler = this.#findHandler("commands", name);
    try {
      const view = this.#code.upgrader.upgrade(base);
      const { state, result } = runCommand(name, handler, view.state, input);
      return this.#draft(base, { state, schema: view.schema }, result);
    } catch (error) {
      if (isRejection(error))
        return { entry: encodeEntry(this.#nextPosition, encodeRejection(error)) };
      this.#logError(name, error);
      const reason = getErrorMessage(error).slice(0, maxMessageLength);
      const message = `The command ${name}() failed and changed nothing. The leader's log has its stack. Cause: ${reason}`;
      return this.#draft(base, base, encodeFailure("OCTOPII_CORE_HANDLER_FAILED", message));
    }
  }

  #draftUpgrade(base: Root): Draft {
    return this.#draft(base, this.#code.upgrader.upgrade(base), encodeResult(undefined));
  }

  #draftMigration(base: Root): Draft {
    const { maxEntryBytes } = this.#host;
    if (base.schema.version > this.release.version)
      throw deployWaitError("Another leader has migrated the state to a later version.");
    return this.#explainUpgrade(() => {
      const draft = this.#draftUpgrade(base);
      if (draft.entry.length <= maxEntryBytes) return draft;
      throw new RangeError(
        `Its changes take ${draft.entry.length} bytes, which exceeds maxEntryBytes (${maxEntryBytes}). Raise the limit on every node first.`,
      );
    });
  }

  #explainUpgrade<Result>(upgrade: () => Result): Result {
    try {
      return upgrade();
    } catch (cause) {
      const message = `The migration to version ${this.release.version} failed and changed nothing: ${getErrorMessage(cause)}`;
      throw new CoreError("OCTOPII_CORE_HANDLER_FAILED", message, { cause });
    }
  }

  #listHandlers(): HandlerNames {
    return { commands: Object.keys(this.#code.commands), queries: Object.keys(this.#code.queries) };
  }

  #findHandler(kind: keyof HandlerNames, name: string): Handler {
    const handlers = this.#code[kind];
    if (Object.hasOwn(handlers, name)) return handlers[name] as Handler;
    const { commands, queries } = this.#listHandlers();
    throw new CoreError(
      "OCTOPII_CORE_UNKNOWN_NAME",
      `This node has no handler ${JSON.stringify(name.slice(0, 64))} among its ${kind}. It has the commands [${commands.join(", ")}] and the queries [${queries.join(", ")}]. Correct the name, or deploy the handler with a higher release.`,
    );
  }

  #logError(command: string, error: unknown): void {
    const { clock, logger } = this.#host;
    const last = this.#loggedErrors.get(command);
    if (last !== undefined && clock.now() - last.at < errorIntervalMs) {
      last.suppressed++;
      return;
    }
    this.#loggedErrors.set(command, { at: clock.now(), suppressed: 0 });
    // The default logger shows only the message of an error.
    const { stack } = objectOrEmpty(error);
    logger.error({ error, stack, command, suppressed: last?.suppressed ?? 0 }, "Command failed");
  }
}
