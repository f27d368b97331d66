import { Connection, type LiveEvent, type Queries } from "./connection.ts";
import type { Endpoint } from "./read-events.ts";

/** A tab's queries, and the tab that is to request them. */
interface Announcement {
  readonly tab: string;
  readonly leader: string | undefined;
  readonly queries: Queries;
}

const heartbeatMs = 1_000;
/** A tab that has crashed or is blocked leaves after this many heartbeats. */
const maxMissedHeartbeats = 5;
/** How long a new tab waits for the replies of the others before it chooses a leader. */
const discoveryMs = 20;

/**
 * A member of the tabs that share one stream, because a browser has only six HTTP/1.1 connections
 * to a host. Each tab chooses the oldest as its leader, which requests the queries and broadcasts
 * the events. Two leaders do no harm, so this needs no Web Locks, which plain HTTP lacks.
 */
export class Tab {
  /** Sorts by age. */
  readonly #id = `${Date.now()}-${Math.random()}`;
  readonly #channel: InstanceType<typeof BroadcastChannel>;
  readonly #connection: Connection;
  readonly #peers = new Map<string, Announcement & { missed: number }>();
  readonly #heartbeat = setInterval(() => this.#onHeartbeat(), heartbeatMs);
  readonly #discovery = setTimeout(() => this.#elect(), discoveryMs);
  #leader: string | undefined;
  /** Starts the IDs of this tab's queries. It changes with the leader, to ignore the former one. */
  #prefix = `${this.#id}/`;
  #queries: Queries = new Map();

  constructor(endpoint: Endpoint, deliver: (event: LiveEvent) => void) {
    const isOwn = ([id]: readonly [string, unknown]): boolean => id.startsWith(this.#prefix);
    const receive = ({ streamId, updates: all }: LiveEvent): void => {
      const updates = all
        .filter(isOwn)
        .map(([id, one]) => [id.slice(this.#prefix.length), one] as const);
      if (updates.length > 0) deliver({ streamId, updates });
    };
    // Tabs with other credentials, or another version of these messages, do not share a stream.
    this.#channel = new BroadcastChannel(`octopii-live-3 ${JSON.stringify(endpoint)}`);
    this.#channel.onmessage = (event: unknown) => {
      const message = (event as { data: Announcement | LiveEvent }).data;
      if ("updates" in message) receive(message);
      else this.#onPeer(message);
    };
    this.#connection = new Connection(endpoint, (event) => {
      const updates = event.updates.filter((update) => !isOwn(update));
      if (updates.length > 0) this.#channel.postMessage({ ...event, updates });
      receive(event);
    });
  }

  setQueries(queries: Queries): void {
    this.#queries = queries;
    this.#announce();
    if (this.#leader !== undefined) this.#elect();
  }

  close(): void {
    this.#queries = new Map();
    this.#announce();
    clearInterval(this.#heartbeat);
    clearTimeout(this.#discovery);
    this.#connection.close();
    this.#channel.close();
  }

  #describe(): Announcement {
    const queries = new Map([...this.#queries].map(([id, query]) => [this.#prefix + id, query]));
    return { tab: this.#id, leader: this.#leader, queries };
  }

  #announce(): void {
    this.#channel.postMessage(this.#describe());
  }

  #onPeer(peer: Announcement): void {
    if (peer.queries.size === 0) this.#peers.delete(peer.tab);
    else {
      if (!this.#peers.has(peer.tab)) this.#announce();
      this.#peers.set(peer.tab, { ...peer, missed: 0 });
    }
    if (this.#leader !== undefined) this.#elect();
  }

  #onHeartbeat(): void {
    for (const [tab, peer] of this.#peers)
      if (++peer.missed > maxMissedHeartbeats) this.#peers.delete(tab);
    this.setQueries(this.#queries);
  }

  /** Chooses the leader, and requests the queries of the tabs that have chosen this one. */
  #elect(): void {
    const [oldest] = [this.#id, ...this.#peers.keys()].sort();
    if (oldest !== this.#leader) {
      this.#leader = oldest;
      this.#prefix = `${Math.random()}/`;
      this.#announce();
    }
    const led = [this.#describe(), ...this.#peers.values()].filter(
      (one) => one.leader === this.#id,
    );
    this.#connection.setQueries(new Map(led.flatMap(({ queries }) => [...queries])));
  }
}
