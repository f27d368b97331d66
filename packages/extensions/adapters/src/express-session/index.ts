/**
 * A store for express-session.
 *
 * @packageDocumentation
 */

import { aString, checkOptions, integer } from "@octopii/common";
import session, { type SessionData } from "express-session";
import { Namespace, validateBackend } from "../namespace.js";
import type { AdapterBackend, LiveRow } from "../types.js";

/** Options of {@link SessionStore}. */
export interface SessionStoreOptions {
  /** Stores with different prefixes have separate sessions. Default: `""`. */
  readonly prefix?: string | undefined;
  /** How long an unused session lasts if its cookie has no expiry. Default: one day. */
  readonly ttlMs?: number | undefined;
  /**
   * How long a touched session may outlast its cookie. Touches rewrite a session about once in this
   * time. With 0, each one does. Default: a twentieth of the session's lifetime.
   */
  readonly graceMs?: number | undefined;
}

/** Receives the error of the node or client, or `null` and the result. */
export type Callback<Result = void> = (error: unknown, result?: Result) => void;

/** Keeps sessions as JSON until their cookies expire. */
export class SessionStore extends session.Store {
  readonly #rows: Namespace;
  readonly #ttlMs: number;
  readonly #graceMs: number | undefined;
  /** The id and the cookie's expiry of each session that a request has loaded. */
  readonly #loaded = new WeakMap<SessionData, { id: string; expiresAt: number | undefined }>();

  /** Throws a `TypeError` if an argument is invalid. */
  constructor(backend: AdapterBackend, options: SessionStoreOptions = {}) {
    super();
    validateBackend("new SessionStore()", backend);
    const rules = { prefix: aString, ttlMs: integer(1), graceMs: integer(0) };
    checkOptions("new SessionStore()", options, rules);
    this.#rows = new Namespace(backend, `session/${options.prefix ?? ""}`);
    this.#ttlMs = options.ttlMs ?? 86_400_000;
    this.#graceMs = options.graceMs;
  }

  /** Reads a session, or `null` if it does not exist. */
  override get(id: string, callback: Callback<SessionData | null>): void {
    settle(callback, async () => {
      const row = await this.#rows.get(id);
      return row === undefined ? null : parseSession(row);
    });
  }

  /** express-session calls this for each session that it has read. */
  override createSession(
    ...args: Parameters<session.Store["createSession"]>
  ): session.Session & SessionData {
    const loaded = super.createSession(...args);
    this.#loaded.set(loaded, { id: loaded.id, expiresAt: getExpiry(loaded) });
    return loaded;
  }

  /**
   * Creates or replaces a session. Deletes it if its cookie has expired. Does nothing if the
   * session has ended since the request loaded it, so that a slow request cannot undo a logout.
   */
  override set(id: string, data: SessionData, callback?: Callback): void {
    const mustExist = this.#loaded.get(data)?.id === id;
    settle(callback, async () =>
      this.#rows.set(id, JSON.stringify(data), this.#getTtlMs(data), mustExist),
    );
  }

  /** Changes only the expiry of a session, and does nothing if the session does not exist. */
  override touch(id: string, data: SessionData, callback?: Callback): void {
    settle(callback, async () => {
      // An unchanged expiry is that of the row, which already includes the grace period.
      const expiresAt = getExpiry(data);
      if (expiresAt !== undefined && expiresAt === this.#loaded.get(data)?.expiresAt) return;
      const ttlMs = this.#getTtlMs(data);
      await this.#rows.expire(id, ttlMs, this.#graceMs ?? ttlMs / 20);
    });
  }

  /** Deletes a session. */
  override destroy(id: string, callback?: Callback): void {
    settle(callback, async () => void (await this.#rows.delete(id)));
  }

  /** Reads all sessions with their ids, one page at a time and in no particular order. */
  override all(callback: Callback<(SessionData & { id: string })[]>): void {
    settle(callback, async () => {
      const sessions = [];
      for await (const row of this.#rows.list())
        sessions.push({ ...parseSession(row), id: row.name as string });
      return sessions;
    });
  }

  /** Counts the sessions, one page at a time. */
  override length(callback: Callback<number>): void {
    settle(callback, () => this.#rows.count());
  }

  /** Deletes all sessions, one page at a time. */
  override clear(callback?: Callback): void {
    settle(callback, () => this.#rows.clear());
  }

  /** Uses `Date`, because express-session computed the expiry with it. */
  #getTtlMs(data: SessionData): number {
    const expiresAt = getExpiry(data);
    return expiresAt === undefined ? this.#ttlMs : expiresAt - Date.now();
  }
}

const getExpiry = ({ cookie }: SessionData): number | undefined =>
  cookie?.expires ? new Date(cookie.expires).getTime() : undefined;

function parseSession({ value, ttlMs }: LiveRow): SessionData {
  const data = JSON.parse(value as string);
  // A touch leaves the stored cookie's expiry behind. Saving that expiry would end the session.
  if (data.cookie?.expires && ttlMs !== Infinity)
    data.cookie.expires = new Date(Date.now() + ttlMs).toISOString();
  return data;
}

/** Calls `callback` once and outside the promise, so that what it throws is not a rejection. */
function settle<Result>(callback: Callback<Result> | undefined, run: () => Promise<Result>): void {
  run().then(
    (result) => queueMicrotask(() => callback?.(null, result)),
    (error) => queueMicrotask(() => callback?.(error)),
  );
}
