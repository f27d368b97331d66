import type { Clock } from "@octopii/interfaces";
import type { Channel } from "@octopii/rpc/channel";
import { type LeaderView, leaderMethod, maxLeaderPollMs } from "../protocol/methods.ts";
import { isCoreError } from "../types/errors.ts";

/** How often the channel reports a slow call. */
const tickMs = 100;
/** How often a client whose calls succeed checks that it uses the leader. */
const checkIntervalMs = 1_000;
/** The minimum time between pings of a member, and between polls that bring no news. */
const quietMs = 500;
/** How long a follower may be silent. A shorter pause is more likely a garbage collection. */
const followerSilenceMs = 500;
/**
 * A member needs time to handle large requests, and a transport may deliver their first bytes late.
 * The allowance has a limit, because a member reports an upload that takes longer.
 */
const bytesPerMs = 1_000;
const maxRequestDelayMs = 2_000;
/** How long a term is remembered without confirmation. A rebuilt cluster starts at term 1. */
const memoryMs = 10_000;

const never = Number.NEGATIVE_INFINITY;

/** The client's view of the member at one of its addresses. */
class Member {
  readonly address: string;
  view: LeaderView | null = null;
  viewedAt: number = never;
  /** The highest term in which this member was seen leading. 0 after it has seen a later term. */
  ledTerm = 0;
  /** The newest term that was known when the last answered ping was sent. */
  expectedTerm = 0;
  /** The duration of the fastest ping, as an estimate of the network's delay. */
  roundTripMs: number = Number.POSITIVE_INFINITY;
  /** How long the last answered ping took. It is long if the member's process is busy. */
  lastPingMs = 0;
  isPinging = false;
  pingedAt: number = never;
  /**
   * How long the member has sent nothing while a ping was unanswered. Counted in ticks, so that a
   * pause of this process is not attributed to the member.
   */
  silentMs = 0;
  /** The longest silence that ended while a ping was waiting behind an upload or a download. */
  gapMs = 0;
  /** Whether the member was silent when it was abandoned, and has answered no ping since. */
  wasSilentWhenAbandoned = false;
  /** When the channel last reported a slow call to this member. */
  slowAt: number = never;
  requestBytes = 0;
  nextPollAt: number = never;

  constructor(address: string) {
    this.address = address;
  }
}

/**
 * Keeps a channel on the leader, and abandons a member that is dead, frozen or partitioned. A dead
 * member may close no connections, so while a call is slow, the tracker pings its member and
 * long-polls the others for a leader of a newer term. Each member has at most one ping and one poll
 * in flight, and no call waits for either.
 */
export class LeaderTracker {
  readonly #channel: Channel;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #configured: readonly string[];
  /** The channel's addresses from which {@link #known} was built. */
  #addresses: readonly string[] = [];
  #known: readonly Member[] = [];
  /** The member that last reported the leader of the newest term. */
  #reporter: Member | null = null;
  #term = 0;
  #checkAt: number = never;
  /** When calls were last abandoned, unless a call has succeeded since. */
  #abandonedAt: number = never;

  constructor(channel: Channel, addresses: readonly string[], clock: Clock, timeoutMs: number) {
    this.#channel = channel;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#configured = addresses;
  }

  /**
   * Follows the channel's addresses, which change with DNS. Empty with a single address, because
   * there is then no other member to move to.
   */
  get #members(): readonly Member[] {
    const { addresses } = this.#channel;
    if (addresses !== this.#addresses && addresses.length > 1)
      this.#known = addresses.map(
        (address) => this.#known.find((one) => one.address === address) ?? new Member(address),
      );
    this.#addresses = addresses;
    return addresses.length > 1 ? this.#known : [];
  }

  /** A call succeeded at `address`. */
  onResponse(address: string): void {
    this.#abandonedAt = never;
    const now = this.#clock.now();
    if (now < this.#checkAt) return;
    // A client that stays active also connects to the other members, because a handshake takes
    // longer than a leadership transfer.
    const isBusy = now < this.#checkAt + checkIntervalMs;
    this.#checkAt = now + checkIntervalMs;
    for (const member of this.#members)
      if (isBusy || member.address === address) void this.#ping(member);
  }

  /**
   * A call failed for a reason that another member may not have.
   * @param leavingAddress - A member that is not polled, because it has stopped listening. The dial
   *   would wait for a retransmission, and so would the calls that share it after a quick restart.
   */
  onFailure(leavingAddress: string | null): void {
    this.#checkAt = Math.min(this.#checkAt, this.#clock.now() + tickMs);
    for (const member of this.#members)
      if (member.address !== leavingAddress) void this.#poll(member);
  }

  /** Implements `ChannelPolicy.onSlow`. */
  onSlow(address: string, requestBytes: number, isActive: boolean): void {
    const slow = this.#find(address);
    if (slow === undefined) return;
    const now = this.#clock.now();
    slow.slowAt = now;
    slow.requestBytes = requestBytes;
    if (slow.isPinging) slow.silentMs += tickMs;
    if (isActive) {
      slow.gapMs = Math.max(slow.gapMs, Math.min(slow.silentMs, this.#timeoutMs));
      slow.silentMs = 0;
    }
    if (now - slow.pingedAt >= quietMs || this.#isReplaced(slow)) void this.#ping(slow);
    // A poll returns early only after an election, and a silent follower causes none. Ping the
    // other members as well, because `#isLost` needs a recent report of the leader.
    const needsReport = slow.silentMs > 0 && slow.ledTerm === 0;
    for (const other of this.#members) {
      if (other === slow) continue;
      void this.#poll(other);
      if (needsReport && now - other.pingedAt >= quietMs) void this.#ping(other);
    }
    this.#abandonIfLost(slow);
  }

  /** Whether the member was abandoned for its silence. One that is only cut off still responds. */
  wasSilentWhenAbandoned(address: string): boolean {
    return this.#find(address)?.wasSilentWhenAbandoned ?? false;
  }

  #find(address: string | null): Member | undefined {
    return this.#members.find((member) => member.address === address);
  }

  async #ping(member: Member): Promise<void> {
    if (member.isPinging) return;
    member.isPinging = true;
    member.pingedAt = this.#clock.now();
    const term = this.#term;
    const view = await this.#request(member, null, this.#timeoutMs);
    member.isPinging = false;
    if (view !== "silent") {
      member.silentMs = 0;
      member.gapMs = 0;
    }
    if (typeof view === "string") return;
    member.wasSilentWhenAbandoned = false;
    member.lastPingMs = this.#clock.now() - member.pingedAt;
    member.roundTripMs = Math.min(member.roundTripMs, member.lastPingMs);
    member.expectedTerm = term;
    this.#learn(member, view);
  }

  async #poll(member: Member): Promise<void> {
    const startedAt = this.#clock.now();
    if (startedAt < member.nextPollAt) return;
    member.nextPollAt = Number.POSITIVE_INFINITY;
    const term = this.#term;
    const view = await this.#request(member, term, maxLeaderPollMs + this.#timeoutMs);
    const isNews = typeof view !== "string" && view.leaderId !== 0 && view.term > term;
    member.nextPollAt = isNews ? never : startedAt + quietMs;
    if (typeof view !== "string") this.#learn(member, view);
  }

  /** Never rejects, because nothing awaits a ping or a poll. */
  async #request(
    { address }: Member,
    afterTerm: number | null,
    timeoutMs: number,
  ): Promise<LeaderView | "silent" | "failed"> {
    const options = { address, timeoutMs, idempotent: true };
    try {
      return await this.#channel.call(leaderMethod, afterTerm, options);
    } catch (error) {
      return isCoreError(error, "OCTOPII_TIMEOUT") ? "silent" : "failed";
    }
  }

  #learn(member: Member, view: LeaderView): void {
    if (!this.#members.includes(member)) return;
    const now = this.#clock.now();
    const isCurrent =
      view.term >= this.#term || now - (this.#reporter?.viewedAt ?? never) >= memoryMs;
    member.view = view;
    member.viewedAt = now;
    if (view.term > member.ledTerm) member.ledTerm = 0;
    if (view.leaderId === view.id) member.ledTerm = view.term;
    if (view.leaderId !== 0 && isCurrent) {
      this.#term = view.term;
      this.#reporter = member;
      const leader = view.leaderId === view.id ? member : this.#find(view.leaderAddress);
      // Move only to a leader that has responded itself: this client may be unable to reach it.
      if (leader === member) this.#channel.preferredAddress = member.address;
      else if (leader === undefined) this.#pingRecords(view.leaderId);
      else if (leader.address !== this.#channel.preferredAddress) void this.#ping(leader);
    }
    for (const other of this.#members)
      if (now - other.slowAt <= 2 * tickMs) this.#abandonIfLost(other);
  }

  /** Looks for the leader among the records of a name, which the membership does not list. */
  #pingRecords(leaderId: number): void {
    for (const member of this.#members) {
      if (this.#configured.includes(member.address)) continue;
      const isDue = this.#clock.now() - member.pingedAt >= quietMs;
      if (isDue && (member.view?.id ?? leaderId) === leaderId) void this.#ping(member);
    }
  }

  /** Whether the member was last seen leading, and a newer term has a leader. */
  #isReplaced({ ledTerm }: Member): boolean {
    return ledTerm !== 0 && ledTerm < this.#term;
  }

  /** Whether `member` is cut off from the leader that `reporter` reports. */
  #isLost(member: Member, reporter: Member): boolean {
    const { view, roundTripMs } = member;
    // A slow link delivers data in bursts, so only a silence well beyond their gaps counts.
    const silentMs = member.silentMs - 3 * member.gapMs;
    const { leaderId = 0, leaderAddress } = reporter.view ?? {};
    if (leaderId === 0 || leaderId === view?.id || leaderAddress === member.address) return false;
    // A member that still reports an old term, in a ping sent after the election was known, is cut
    // off. One that reports the newest term can finish its calls, as a closing leader does.
    if (view !== null && view.term < Math.min(member.expectedTerm, this.#term)) return true;
    const travelMs = Number.isFinite(roundTripMs) ? 2 * roundTripMs : 0;
    if (silentMs <= travelMs) return false;
    if (this.#isReplaced(member)) return true;
    const isReportFresh = this.#clock.now() - reporter.viewedAt <= 2 * quietMs;
    // If the reporter is slow too, the whole cluster is busy, and moving the calls gains nothing.
    const maxSilenceMs = followerSilenceMs + 4 * reporter.lastPingMs;
    const requestDelayMs = Math.min(member.requestBytes / bytesPerMs, maxRequestDelayMs);
    return isReportFresh && silentMs >= maxSilenceMs + requestDelayMs;
  }

  #abandonIfLost(member: Member): void {
    const reporter = this.#reporter;
    if (reporter === null || reporter === member || !this.#isLost(member, reporter)) return;
    if (this.#channel.preferredAddress === member.address && this.#members.includes(reporter))
      this.#channel.preferredAddress = reporter.address;
    // The member may be silent because a request blocks its event loop. Abandoning the calls could
    // move that request to one member after another, and block them all. Until a call succeeds,
    // abandon calls at most once in `memoryMs`.
    const now = this.#clock.now();
    if (now - this.#abandonedAt < memoryMs) return;
    this.#abandonedAt = now;
    member.wasSilentWhenAbandoned = member.silentMs > 0;
    member.silentMs = 0;
    member.gapMs = 0;
    member.expectedTerm = 0;
    member.slowAt = never;
    const reason = `The member has lost contact with this client or with the leader of term ${this.#term}.`;
    this.#channel.abandon(member.address, reason);
  }
}
