import { describeCause, hashText, objectOrEmpty } from "@octopii/common";
import type { Clock, Logger, Random } from "@octopii/interfaces";
import { allowPatches } from "./io/protect-built-ins.ts";

/**
 * Any caller can make a handler fail, so a handler's log lines are limited in each window. One bug
 * can have another text for each key, so many short lines may follow the few with a stack.
 */
const windowMs = 10_000;
const maxStacksPerWindow = 10;
const maxLinesPerWindow = 1_000;
/** The length of a text in a short line, or in a caller's error. */
const maxTextChars = 500;

/** What a {@link FailureLog} needs. */
export interface FailureLogDependencies {
  readonly clock: Pick<Clock, "now">;
  readonly logger: Logger;
  /** Creates the error IDs. If null, callers get each error's text instead of an ID. */
  readonly random: Random | null;
  /** Default: `error`. */
  readonly level?: "warn" | "error";
}

/** The description of a failure that is safe for a caller and for the replicated log. */
export interface FailureReport {
  /** A sentence for the end of the caller's message. */
  readonly text: string;
  /** The options of the caller's error. */
  readonly options: { readonly cause?: unknown; readonly details?: { readonly errorId: string } };
}

/** The failures of one handler that were logged since `startedAt`. */
interface Window {
  readonly startedAt: number;
  /** The ID of each logged failure, by the hash of its text and stack. */
  readonly ids: Map<number, string | null>;
  lastId: string | null;
  suppressed: number;
}

/**
 * Logs the unexpected errors of an application's code, and keeps their text on this node. V8 and
 * validators quote the values that they refuse, and those may be stored secrets, so no filter could
 * make a text safe. The caller gets an ID instead, which is random, because a hash would let it
 * test guesses of the text.
 *
 * A failure that repeats is logged once in each window, and keeps the ID of that line.
 */
export class FailureLog {
  readonly #dependencies: FailureLogDependencies;
  readonly #windows = new Map<string, Window>();

  constructor(dependencies: FailureLogDependencies) {
    this.#dependencies = dependencies;
  }

  /** Whether callers get the text of an error, as in development and tests. */
  get reveals(): boolean {
    return this.#dependencies.random === null;
  }

  /** @param handler - Names the code that failed. It must not come from a caller's input. */
  report(handler: string, error: unknown): FailureReport {
    const description = describeCause(error);
    const { errorId, isOwn } = this.#log(handler, error, description);
    if (errorId === null) {
      const text = `Cause: ${cut(description)}.`;
      return { text, options: { cause: error } };
    }
    const text = isOwn
      ? `The node logged the cause with the error ID ${errorId}.`
      : `The node has reached its limit of log lines, and logged an earlier failure of this code with the error ID ${errorId}.`;
    return { text, options: { details: { errorId } } };
  }

  /** @returns The ID of the failure's line, or that of the last line if it has none of its own. */
  #log(handler: string, error: unknown, text: string): { errorId: string | null; isOwn: boolean } {
    const { logger, random, level = "error" } = this.#dependencies;
    const window = this.#openWindow(handler);
    // The default logger shows only the message of an error.
    const stack = readStack(error);
    const key = hashText(hashText(0, text), stack ?? "");
    const known = window.ids.get(key);
    const hasStack = window.ids.size < maxStacksPerWindow;
    // A short line would only repeat what a caller without an ID has received.
    const isFull = this.reveals ? !hasStack : window.ids.size === maxLinesPerWindow;
    if (known !== undefined || isFull) {
      window.suppressed++;
      return { errorId: known ?? window.lastId, isOwn: known !== undefined };
    }
    const errorId = random && Buffer.from(random.bytes(8)).toString("hex");
    const { suppressed } = window;
    window.ids.set(key, errorId);
    window.lastId = errorId;
    window.suppressed = 0;
    allowPatches();
    const cause = hasStack ? { error, stack } : { error: cut(text) };
    const fields = { handler, ...(errorId && { errorId }), ...cause, suppressed };
    logger[level](fields, "Handler failed");
    return { errorId, isOwn: true };
  }

  #openWindow(handler: string): Window {
    const now = this.#dependencies.clock.now();
    const last = this.#windows.get(handler);
    if (last !== undefined && now - last.startedAt < windowMs) return last;
    const suppressed = last?.suppressed ?? 0;
    const window = { startedAt: now, ids: new Map(), lastId: null, suppressed };
    this.#windows.set(handler, window);
    return window;
  }
}

const cut = (text: string): string => text.slice(0, maxTextChars).toWellFormed();

/** Returns the stack of the code that threw, which a wrapping error has as its cause. */
function readStack(error: unknown): string | undefined {
  try {
    const { code, cause, stack } = objectOrEmpty(error);
    const inner = code === "OCTOPII_HANDLER_FAILED" ? objectOrEmpty(cause).stack : undefined;
    const found = inner ?? stack;
    return typeof found === "string" ? found : undefined;
  } catch {
    // A getter or a proxy has thrown.
    return undefined;
  }
}
