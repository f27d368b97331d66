import type { ApplyProgress } from "../messages.ts";
import type { Index } from "../types.ts";

/** What the leader knows about a follower's liveness, from its votes and responses. */
export class FollowerActivity {
  /** It responded or was added since the last quorum check. */
  recentlyActive = false;
  /** This leader was elected too recently to know whether the follower is active. */
  isUnknown = false;
  /** It was in contact since the last quorum check. */
  #hadContact = false;
  /** It was in contact in the period before the last quorum check. */
  #hadContactBefore = false;
  /** It was behind for a whole check period and stored nothing, so its disk may be hanging. */
  isStalled = false;
  /** The follower's match index and the leader's last index at the last check. */
  #matchIndexAtCheck: Index = 0;
  #lastIndexAtCheck: Index;
  /** See `PeerProgress`. */
  applyProgress: ApplyProgress | undefined;
  heartbeats = 0;
  /** The latest read round that it confirmed. */
  confirmedReadRound = 0;

  constructor(lastIndex: Index) {
    this.#lastIndexAtCheck = lastIndex;
  }

  /** It was in contact within the last one or two election timeouts. */
  get hasRecentContact(): boolean {
    return this.#hadContact || this.#hadContactBefore;
  }

  /** Starts a new period after a quorum check. `lastIndex` is the leader's. */
  beginPeriod(isOwn: boolean, matchIndex: Index, lastIndex: Index): void {
    this.isStalled = matchIndex === this.#matchIndexAtCheck && matchIndex < this.#lastIndexAtCheck;
    this.#matchIndexAtCheck = matchIndex;
    this.#lastIndexAtCheck = lastIndex;
    this.isUnknown = false;
    this.#hadContactBefore = this.#hadContact;
    this.#hadContact = false;
    this.recentlyActive = isOwn;
  }

  /** A vote counts as contact, but not as a response to this leader. */
  recordElection(hasVoted: boolean, hasTimedOut: boolean): void {
    this.#hadContact = hasVoted;
    this.isUnknown = !hasTimedOut;
  }

  /** Counts the member in the next quorum check, even without a response. */
  assumeActive(): void {
    this.recentlyActive = true;
  }

  recordResponse(): void {
    this.recentlyActive = true;
    this.#hadContact = true;
  }

  recordHeartbeatResponse(applyProgress: ApplyProgress | undefined): void {
    this.recordResponse();
    this.applyProgress = applyProgress;
    this.heartbeats++;
  }

  recordStored(): void {
    this.isStalled = false;
  }

  confirmReadRound(round: number): void {
    this.confirmedReadRound = round;
  }
}
