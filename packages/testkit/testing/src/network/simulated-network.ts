import { arrayOf, aString, checkArgument, nullable, oneOf } from "@octopii/common";
import type { SeededRandom } from "../random/seeded-random.ts";
import type { EventLoop } from "../world/event-loop.ts";
import { Link } from "./link.ts";
import { type LinkConfig, type LinkOptions, resolveLinkOptions } from "./options.ts";

/** A fault that stays active until it is healed. */
export interface NetworkFault {
  /** Ends this fault. Other faults on the same links stay active. Idempotent. */
  heal(): void;
}

/** Which directions an isolated host loses. */
export type Direction = "both" | "in" | "out";

interface Rule extends NetworkFault {
  readonly effect: "cuts" | "clogs" | "refusals";
  readonly applies: (from: string, to: string) => boolean;
}

/** A clogged link holds this many messages and drops the rest, like a full queue. */
const maxHeld = 4096;

/**
 * The network between the hosts of a world. It delays, loses, duplicates and reorders messages.
 * Partitions also drop messages that are in flight. A host's messages to itself are never lost.
 */
export class SimulatedNetwork {
  /** Message counters since the start of the simulation. `lost` includes `tooLarge`. */
  readonly counts: {
    sent: number;
    delivered: number;
    lost: number;
    tooLarge: number;
    cut: number;
    duplicated: number;
  } = {
    sent: 0,
    delivered: 0,
    lost: 0,
    tooLarge: 0,
    cut: 0,
    duplicated: 0,
  };
  readonly #loop: EventLoop;
  readonly #random: SeededRandom;
  readonly #links = new Map<string, Map<string, Link>>();
  readonly #rules = new Set<Rule>();
  #defaults: LinkConfig;

  /** Use `world.network`. */
  constructor(loop: EventLoop, random: SeededRandom, options: LinkOptions) {
    this.#loop = loop;
    this.#random = random;
    this.#defaults = resolveLinkOptions(options);
  }

  /** Changes the options of all existing and future links. */
  configure(options: LinkOptions): void {
    this.#defaults = resolveLinkOptions(options, this.#defaults);
    for (const link of this.#allLinks()) link.config = resolveLinkOptions(options, link.config);
  }

  /** Changes one direction between two hosts. */
  configureLink(from: string, to: string, options: LinkOptions): void {
    checkArgument("configureLink()", "from", from, aString);
    checkArgument("configureLink()", "to", to, aString);
    const link = this.link(from, to);
    link.config = resolveLinkOptions(options, link.config);
  }

  /** Cuts all links between hosts in different groups. Hosts in no group are unaffected. */
  partition(...groups: readonly (readonly string[])[]): NetworkFault {
    const groupByHost = new Map<string, number>();
    for (const [index, group] of groups.entries())
      for (const host of group) groupByHost.set(host, index);
    return this.#addFault(
      "cuts",
      `partition ${groups.map((group) => group.join(",")).join(" | ")}`,
      (from, to) => {
        const left = groupByHost.get(from);
        const right = groupByHost.get(to);
        return left !== undefined && right !== undefined && left !== right;
      },
    );
  }

  /** Randomly partitions `hosts` into two halves whose sizes differ by at most one. */
  splitInHalves(hosts: readonly string[], random: SeededRandom): NetworkFault {
    checkArgument("splitInHalves()", "hosts", hosts, arrayOf(aString));
    const shuffled = random.shuffle([...hosts]);
    const middle = Math.floor(shuffled.length / 2);
    return this.partition(shuffled.slice(0, middle), shuffled.slice(middle));
  }

  /**
   * Partitions `hosts` into two halves, except for the first host, which stays connected to both.
   */
  bridge(hosts: readonly string[]): NetworkFault {
    checkArgument("bridge()", "hosts", hosts, arrayOf(aString));
    const [middle, ...others] = hosts;
    const left = new Set(others.slice(0, Math.ceil(others.length / 2)));
    return this.#restrictLinks(
      hosts,
      "bridge",
      (from, to) => from === middle || to === middle || left.has(from) === left.has(to),
    );
  }

  /** Leaves each of `hosts` connected only to its predecessor and its successor in the list. */
  chain(hosts: readonly string[]): NetworkFault {
    checkArgument("chain()", "hosts", hosts, arrayOf(aString));
    const positions = new Map(hosts.map((host, index) => [host, index]));
    const isNext = (from: string, to: string): boolean =>
      Math.abs((positions.get(from) ?? 0) - (positions.get(to) ?? 0)) === 1;
    return this.#restrictLinks(hosts, "chain", isNext);
  }

  /**
   * Arranges `hosts` in a ring and connects each only to enough neighbours to form a majority,
   * counting itself. With more than three hosts, the majorities differ. Source: Jepsen's
   * majorities-ring nemesis.
   */
  majorityRing(hosts: readonly string[]): NetworkFault {
    checkArgument("majorityRing()", "hosts", hosts, arrayOf(aString));
    const positions = new Map(hosts.map((host, index) => [host, index]));
    const { length } = hosts;
    const reach = Math.ceil(Math.floor(length / 2) / 2);
    const isNear = (from: string, to: string): boolean => {
      const distance = Math.abs((positions.get(from) ?? 0) - (positions.get(to) ?? 0));
      return Math.min(distance, length - distance) <= reach;
    };
    return this.#restrictLinks(hosts, "majority ring", isNear);
  }

  /**
   * Isolates a host. `in` drops only its incoming messages, and `out` only its outgoing messages.
   * Default: `both`.
   */
  isolate(host: string, direction: Direction = "both"): NetworkFault {
    checkArgument("isolate()", "host", host, aString);
    checkArgument("isolate()", "direction", direction, oneOf("in", "out", "both"));
    return this.#addFault("cuts", `isolate ${host} ${direction}`, (from, to) => {
      if (from === to) return false;
      return (direction !== "in" && from === host) || (direction !== "out" && to === host);
    });
  }

  /** Cuts one direction between two hosts. */
  cut(from: string, to: string): NetworkFault {
    checkArgument("cut()", "from", from, aString);
    checkArgument("cut()", "to", to, aString);
    return this.#addFault(
      "cuts",
      `cut ${from}>${to}`,
      (source, target) => source === from && target === to,
    );
  }

  /** Holds all messages in one direction, including those in flight, until the fault is healed. */
  clog(from: string, to: string): NetworkFault {
    checkArgument("clog()", "from", from, aString);
    checkArgument("clog()", "to", to, aString);
    return this.#addFault(
      "clogs",
      `clog ${from}>${to}`,
      (source, target) => source === from && target === to,
    );
  }

  /**
   * Refuses dials to `to` with `ECONNREFUSED`, like a firewall's REJECT rule. A connection that was
   * dialed earlier closes when its dialer next sends. Dials in the other direction are unaffected.
   * @param from - The dialing host. Default: every host.
   */
  refuse(to: string, from: string | null = null): NetworkFault {
    checkArgument("refuse()", "to", to, aString);
    checkArgument("refuse()", "from", from, nullable(aString));
    return this.#addFault(
      "refusals",
      `refuse ${from ?? "*"}>${to}`,
      (source, target) => target === to && (from === null || source === from),
    );
  }

  /**
   * Ends all partitions, isolations, cuts, clogs and refusals. Loss, delay and duplication stay as
   * configured.
   */
  heal(): void {
    for (const rule of [...this.#rules]) rule.heal();
  }

  /** Returns true unless the link from one host to the other is cut. */
  reachable(from: string, to: string): boolean {
    return this.link(from, to).cuts === 0;
  }

  /**
   * The link from one host to another.
   * @internal
   */
  link(from: string, to: string): Link {
    let row = this.#links.get(from);
    if (row === undefined) {
      row = new Map<string, Link>();
      this.#links.set(from, row);
    }
    let link = row.get(to);
    if (link === undefined) {
      link = new Link(from, to, this.#defaults, this.#random.fork(`link/${from}>${to}`));
      for (const rule of this.#rules) if (rule.applies(from, to)) link[rule.effect] += 1;
      row.set(to, link);
    }
    return link;
  }

  /**
   * Sends one message. Calls `arrive` on delivery (twice for a duplicate), or `lost` if the message
   * is dropped. Always draws the same random numbers, so that removing one fault does not affect
   * the others.
   * @param bytes - The message size, for `maxPacketBytes` and `bytesPerSecond`.
   * @internal
   */
  transmit(link: Link, arrive: () => void, lost: (() => void) | null, bytes: number = 0): void {
    this.counts.sent += 1;
    const delayUs = link.drawDelayUs() + link.enqueue(bytes, this.#loop.now);
    const isTooLarge = bytes > link.config.maxPacketBytes;
    const isLost = link.drawLoss() || isTooLarge;
    const isDuplicate = link.drawDuplicate();
    if (isLost && link.from !== link.to) {
      this.counts.lost += 1;
      if (isTooLarge) this.counts.tooLarge += 1;
      this.#note("lost", link);
      lost?.();
      return;
    }
    this.#depart(link, delayUs, arrive, lost);
    if (!isDuplicate) return;
    this.counts.duplicated += 1;
    this.#depart(link, delayUs + link.drawExtraDelayUs(), arrive, null);
  }

  #depart(link: Link, delayUs: number, arrive: () => void, lost: (() => void) | null): void {
    if (link.cuts > 0) return this.#drop(link, lost);
    this.#loop.post(delayUs, link.arrivals, "net:arrival", link.from, () =>
      this.#land(link, arrive, lost),
    );
  }

  #land(link: Link, arrive: () => void, lost: (() => void) | null): void {
    if (link.cuts > 0) return this.#drop(link, lost);
    if (link.clogs > 0) {
      if (link.held.length >= maxHeld) return this.#drop(link, lost);
      link.held.push(() => this.#depart(link, link.drawExtraDelayUs(), arrive, lost));
      return;
    }
    this.counts.delivered += 1;
    arrive();
  }

  #drop(link: Link, lost: (() => void) | null): void {
    this.counts.cut += 1;
    this.#note("cut", link);
    lost?.();
  }

  /** Cuts each link among `hosts` for which `isConnected` returns false. */
  #restrictLinks(
    hosts: readonly string[],
    what: string,
    isConnected: (from: string, to: string) => boolean,
  ): NetworkFault {
    const among = new Set(hosts);
    return this.#addFault("cuts", `${what} ${hosts.join(",")}`, (from, to) => {
      return from !== to && among.has(from) && among.has(to) && !isConnected(from, to);
    });
  }

  #addFault(effect: Rule["effect"], description: string, applies: Rule["applies"]): NetworkFault {
    const rule: Rule = { effect, applies, heal: () => this.#removeFault(rule, description) };
    this.#rules.add(rule);
    for (const link of this.#allLinks()) if (applies(link.from, link.to)) link[effect] += 1;
    this.#loop.trace.note(this.#loop.now, "world", "net:fault", description);
    return rule;
  }

  #removeFault(rule: Rule, description: string): void {
    if (!this.#rules.delete(rule)) return;
    this.#loop.trace.note(this.#loop.now, "world", "net:heal", description);
    for (const link of this.#allLinks()) {
      if (!rule.applies(link.from, link.to)) continue;
      link[rule.effect] -= 1;
      if (link.clogs > 0) continue;
      const held = link.held;
      link.held = [];
      for (const release of held) release();
    }
  }

  *#allLinks(): IterableIterator<Link> {
    for (const row of this.#links.values()) yield* row.values();
  }

  #note(kind: string, link: Link): void {
    this.#loop.trace.note(this.#loop.now, link.to, `net:${kind}`, link.from);
  }
}
