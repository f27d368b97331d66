import type { Update } from "../../protocol.js";
import { Connection, type Endpoint, type Queries } from "./connection.js";

type Message =
  | { readonly tab: string; readonly queries: Queries }
  | { readonly ids: string[]; readonly update: Update };

const heartbeatMs = 1_000;
/** A tab that has crashed or is blocked leaves after this many heartbeats. */
const maxMissedHeartbeats = 5;
/** How long a new tab waits for the replies of the others before it may lead. */
const discoveryMs = 20;

/**
 * A member of the tabs that share one stream, because a browser has only six HTTP/1.1 connections
 * to a host. Each tab broadcasts its queries. The oldest requests all of them, and broadcasts the
 * updates. Two leaders do no harm, so this needs no Web Locks, which plain HTTP lacks.
 */
export class Tab {
  /** Sorts by age. */
  readonly id: string = `${Date.now()}-${Math.random()}`;
  readonly #channel: InstanceType<typeof BroadcastChannel>;
  readonly #connection: Connection;
  readonly #peers = new Map<string, { readonly queries: Queries; missed: number }>();
  readonly #heartbeat = setInterval(() => this.#onHeartbeat(), heartbeatMs);
  #election: ReturnType<typeof setTimeout> | undefined;
  #queries: Queries = new Map();

  constructor(endpoint: Endpoint, deliver: (ids: string[], update: Update) => void) {
    // Tabs with other credentials, or another version of these messages, do not share a stream.
    this.#channel = new BroadcastChannel(`octopii-live-1 ${JSON.stringify(endpoint)}`);
    this.#channel.onmessage = (event: unknown) => {
      const message = (event as { data: Message }).data;
      if ("ids" in message) deliver(message.ids, message.update);
      else this.#onPeer(message.tab, message.queries);
    };
    this.#connection = new Connection(endpoint, (ids, update) => {
      if (ids.some((id) => !this.#queries.has(id))) this.#post({ ids, update });
      deliver(ids, update);
    });
  }

  setQueries(queries: Queries): void {
    this.#queries = queries;
    this.#announce();
    this.#scheduleElection();
  }

  close(): void {
    this.#queries = new Map();
    this.#announce();
    clearInterval(this.#heartbeat);
    clearTimeout(this.#election);
    this.#connection.setQueries(this.#queries);
    this.#channel.close();
  }

  #post(message: Message): void {
    this.#channel.postMessage(message);
  }

  #announce(): void {
    this.#post({ tab: this.id, queries: this.#queries });
  }

  #onPeer(tab: string, queries: Queries): void {
    if (queries.size === 0) this.#peers.delete(tab);
    else {
      if (!this.#peers.has(tab)) this.#announce();
      this.#peers.set(tab, { queries, missed: 0 });
    }
    this.#scheduleElection();
  }

  #onHeartbeat(): void {
    for (const [tab, peer] of this.#peers)
      if (++peer.missed > maxMissedHeartbeats) this.#peers.delete(tab);
    this.setQueries(this.#queries);
  }

  #scheduleElection(): void {
    this.#election ??= setTimeout(() => {
      this.#election = undefined;
      const isLeader = [...this.#peers.keys()].every((tab) => tab > this.id);
      const all = [this.#queries, ...[...this.#peers.values()].map(({ queries }) => queries)];
      this.#connection.setQueries(new Map(isLeader ? all.flatMap((one) => [...one]) : []));
    }, discoveryMs);
  }
}
