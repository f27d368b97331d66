import type { Recorder } from "./history.ts";

/** A put, as a watch or a range read returns it. */
export interface Change {
  readonly key: string;
  readonly value: unknown;
  readonly modRevision: number;
  readonly version: number;
}

interface Write {
  readonly key: string;
  /** Set by the acknowledgement or by the first delivery. */
  revision: number | null;
  deliveries: number;
  isSettled: boolean;
}

interface Watcher {
  revision: number;
  readonly latest: Map<string, Change>;
}

/**
 * Checks that every watcher receives every committed write once, in order, and no other write.
 * Each write must have a unique value. It is forgotten when all watchers have received it.
 */
export class WatchChecker {
  deliveries = 0;
  /** The highest revision that a writer or a watcher has seen. */
  revision = 0;
  readonly #recorder: Recorder;
  readonly #watchers: readonly Watcher[];
  readonly #writes = new Map<unknown, Write>();

  constructor(watchers: number, recorder: Recorder) {
    this.#recorder = recorder;
    this.#watchers = Array.from({ length: watchers }, () => ({ revision: 0, latest: new Map() }));
  }

  /** The revision that the slowest watcher has reached. */
  get deliveredRevision(): number {
    return Math.min(...this.#watchers.map(({ revision }) => revision));
  }

  sent(key: string, value: string): void {
    this.#writes.set(value, { key, revision: null, deliveries: 0, isSettled: false });
  }

  /** Records the revision of an acknowledged write, or what else its caller learned. */
  settled(value: string, result: number | "not written" | "unknown"): void {
    const write = this.#writes.get(value) as Write;
    write.isSettled = true;
    if (typeof result === "number") this.#setRevision(value, write, result);
    if (result === "not written" && write.deliveries > 0)
      this.#fail(`the write of ${value} was delivered, but its caller saw it fail`);
    if (result === "not written" || write.deliveries === this.#watchers.length)
      this.#writes.delete(value);
  }

  delivered(client: number, { key, value, modRevision, version }: Change): void {
    const change = { key, value, modRevision, version };
    const watcher = this.#watchers[client] as Watcher;
    const write = this.#writes.get(value);
    const received = `watcher ${client} received ${JSON.stringify(change)}`;
    const previous = watcher.latest.get(key)?.version ?? 0;
    this.#recorder.record({ kind: "watch", client, ...change });
    if (modRevision <= watcher.revision)
      this.#fail(`${received} after revision ${watcher.revision}`);
    if (version !== previous + 1) this.#fail(`${received} after version ${previous}`);
    watcher.revision = modRevision;
    watcher.latest.set(key, change);
    this.deliveries++;
    if (write?.key !== key) {
      this.#fail(`${received}, which failed, was applied twice or was never sent`);
      return;
    }
    this.#setRevision(value, write, modRevision);
    if (++write.deliveries === this.#watchers.length && write.isSettled) this.#writes.delete(value);
  }

  /** Call it when the writes have ended, with the keys that each watcher's node then stores. */
  finish(stored: readonly (readonly Change[])[]): void {
    for (const [value, { revision, deliveries }] of this.#writes) {
      if (revision === null) continue;
      const count = `${deliveries} of ${this.#watchers.length}`;
      this.#fail(`${count} watchers received the write of ${value} at revision ${revision}`);
    }
    for (const [client, { latest }] of this.#watchers.entries()) {
      const entries = stored[client] ?? [];
      const isSame = (entry: Change) => latest.get(entry.key)?.value === entry.value;
      if (entries.length !== latest.size || !entries.every(isSame))
        this.#fail(`the keys that client ${client} reads differ from the changes that it received`);
    }
  }

  #setRevision(value: unknown, write: Write, revision: number): void {
    write.revision ??= revision;
    this.revision = Math.max(this.revision, revision);
    if (write.revision !== revision)
      this.#fail(`the write of ${value} has the revisions ${write.revision} and ${revision}`);
  }

  #fail(message: string): void {
    this.#recorder.fail(`watch completeness: ${message}`);
  }
}
