import { randomUUID } from "node:crypto";
import { runDetached } from "@octopii/common";
import { isStoreError } from "@octopii/store";
import type { Envelope } from "../events.js";
import { Namespace } from "../namespace.js";
import type { AdapterBackend } from "../types.js";
import type { EventLog, Subscriber } from "./event-log.js";

const probeTimeoutMs = 5_000;
const retryDelayMs = 1_000;
/** The recipient of the last message of a server. */
const closeNotice = "closed";

/**
 * Counts the servers without heartbeats. Each has a row and responds to probes in the topic. The
 * sender of a probe deletes the rows of those that time out.
 */
export class Roster implements Subscriber {
  /** No namespace of Socket.IO has this name. */
  readonly name = "";
  /** Called when another server has closed. */
  readonly closeListeners: Set<(server: string) => void> = new Set();
  readonly #id = randomUUID();
  readonly #rows: Namespace;
  readonly #log: EventLog;
  readonly #onError: (error: unknown) => void;
  readonly #probes = new Map<string, (server: string, hasNamespace: boolean) => void>();
  /** Resolves after the latest attempt to write the row. */
  registered: Promise<void> = Promise.resolve();

  constructor(backend: AdapterBackend, log: EventLog, onError: (error: unknown) => void) {
    this.#rows = new Namespace(backend, "socket.io-servers");
    this.#log = log;
    this.#onError = (error) => isStoreError(error, "OCTOPII_CLOSED") || onError(error);
    log.subscribers.add(this);
    this.#register();
    // This server may replace one that has crashed, so find that before a request waits for it.
    void runDetached(() => this.count("/"));
  }

  /** Returns `Infinity` on failure, so that the request times out: Socket.IO cannot catch here. */
  async count(namespace: string): Promise<number> {
    const probe = randomUUID();
    const closed = new Set<string>();
    const onClose = (server: string): void => {
      closed.add(server);
      this.#probes.get(probe)?.(server, false);
    };
    this.closeListeners.add(onClose);
    try {
      await this.registered;
      const silent = new Set<string>();
      for await (const { name } of this.#rows.list()) silent.add(name as string);
      for (const server of closed) silent.delete(server);
      const request = [namespace, probe, [...silent]];
      let count = 1;
      await new Promise<void>((resolve, reject) => {
        this.#probes.set(probe, (server, hasNamespace) => {
          if (silent.delete(server) && hasNamespace) count++;
          if (silent.size === 0) resolve();
        });
        this.#send(null, request).then(() => setTimeout(resolve, probeTimeoutMs).unref(), reject);
      });
      if (silent.size === 0 || !this.#log.subscribers.has(this)) return count;
      for (const server of silent) await this.#rows.delete(server);
      // A server that was only slow registers again when a probe does not list it.
      void this.count(namespace);
      return count;
    } catch (error) {
      this.#onError(error);
      return Infinity;
    } finally {
      this.#probes.delete(probe);
      this.closeListeners.delete(onClose);
    }
  }

  receive([, recipient, json]: Envelope): void {
    if (recipient === closeNotice) {
      const [server] = JSON.parse(json) as [string];
      // Copy the set, because a listener may add another.
      for (const listener of Array.from(this.closeListeners)) listener(server);
      return;
    }
    if (recipient !== null)
      return this.#probes.get(recipient)?.(...(JSON.parse(json) as [string, boolean]));
    const [namespace, probe, servers] = JSON.parse(json) as [string, string, string[]];
    if (!servers.includes(this.#id)) this.#register();
    const ownProbe = this.#probes.get(probe);
    if (ownProbe) return ownProbe(this.#id, false);
    const hasNamespace = [...this.#log.subscribers].some(({ name }) => name === namespace);
    // The log reports a failure.
    this.#send(probe, [this.#id, hasNamespace]).catch(() => undefined);
  }

  onGap(): void {
    this.#register();
  }

  async close(): Promise<void> {
    this.#log.subscribers.delete(this);
    // In this order, a probe either lists the row and gets the notice, or follows all responses.
    await Promise.all([this.registered, this.#log.flush()]);
    const notify = () => void this.#send(closeNotice, [this.#id]).catch(() => undefined);
    await this.#rows.delete(this.#id).then(notify, this.#onError);
    await this.#log.flush();
    this.#log.close();
  }

  #register(): void {
    if (!this.#log.subscribers.has(this)) return;
    const write = () => this.#rows.set(this.#id, null, Infinity);
    this.registered = this.#log
      .start()
      .then(write)
      .catch((error: unknown) => {
        this.#onError(error);
        setTimeout(() => this.#register(), retryDelayMs).unref();
      });
  }

  #send(recipient: string | null, body: unknown[]): Promise<void> {
    return this.#log.publish([this.name, recipient, JSON.stringify(body)]);
  }
}
