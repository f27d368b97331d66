import type { NodeId, Scheduler, Timer } from "@octopii/interfaces";
import { listMembers } from "@octopii/raft";
import type { MemberParts } from "../member/member-parts.ts";
import type { AnnouncedVersions } from "../network/peers/known-peers.ts";
import { encodeVersionContext } from "./cluster-version.ts";

const pollMs = 250;

/**
 * Raises the cluster's version once every member supports a higher one, as etcd does.
 *
 * An older release ignores the entry that records a version, and would apply the later entries
 * under its own rules. An operator may roll a member back at any moment, also while that entry is
 * being committed. The members therefore exclude older releases before the entry is logged:
 *
 * 1. The leader waits until it is connected to every member, and each has announced in its
 *    handshake that it supports the version.
 * 2. The leader writes the version to its `node.json`. An older release then refuses that
 *    directory, and the node rejects the handshakes of older releases.
 * 3. Each member that finds the version in the handshake of another one does the same.
 * 4. Once all members announce the version of their `node.json`, the leader logs it.
 *
 * Each step is durable or can be repeated, so any later leader continues after a crash.
 */
export class VersionUpgrader {
  readonly #maxVersion: number;
  readonly #parts: MemberParts;
  readonly #polls: Scheduler;
  /** What each peer announced in its last handshake. */
  readonly #announced = new Map<NodeId, AnnouncedVersions>();
  /** The members that have not repeated their handshake since all supported a higher version. */
  #unconfirmed: Set<NodeId> | null = null;
  #timer: Timer | null = null;
  #isClosed = false;

  /** @param maxVersion - The newest version that this node supports. */
  constructor(parts: MemberParts, polls: Scheduler, maxVersion: number) {
    this.#parts = parts;
    this.#polls = polls;
    this.#maxVersion = maxVersion;
  }

  /** What this node announces in handshakes. */
  get versions(): Required<AnnouncedVersions> {
    const { clusterVersion = 1 } = this.#parts.directory.state;
    return { clusterVersion, maxClusterVersion: this.#maxVersion };
  }

  /** Takes the versions from a handshake that this node has accepted. */
  receive(peer: NodeId, announced: AnnouncedVersions): void {
    this.#announced.set(peer, announced);
    this.#unconfirmed?.delete(peer);
  }

  /** Polls until both the directory and the log have the newest version that this node supports. */
  start(): void {
    const { raft, addressBook, logger } = this.#parts;
    if (this.#isClosed || raft.stoppedBy !== null) return;
    if (Math.min(addressBook.version.current, this.versions.clusterVersion) >= this.#maxVersion)
      return;
    this.#timer = this.#polls.setTimer(pollMs, () => {
      void this.#advance()
        .catch((error: unknown) => logger.debug({ error }, "Failed to raise the cluster version"))
        .then(() => this.start());
    });
  }

  /** Returns the other members that keep the cluster below `version`. */
  listOlderMembers(version: number): NodeId[] {
    const { id, configuration } = this.#parts.raft.status();
    return listMembers(configuration).filter(
      (member) => member !== id && this.#getSupported(member) < version,
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #advance(): Promise<void> {
    const { raft, peers, addressBook, logger } = this.#parts;
    const { version } = addressBook;
    const { id, role, appliedIndex, configuration } = raft.status();
    // A node without entries may have reached the wrong cluster, and must not carry that cluster's
    // version into the right one.
    if (appliedIndex === 0) return;
    const others = listMembers(configuration).filter((member) => member !== id);
    const getVersion = (member: NodeId): number => this.#announced.get(member)?.clusterVersion ?? 1;
    await this.#excludeBelow(Math.max(version.current, ...others.map(getVersion)));
    if (this.#isClosed) return;

    const target = Math.min(this.#maxVersion, ...others.map((one) => this.#getSupported(one)));
    if (role !== "leader" || target <= version.current) {
      this.#unconfirmed = null;
      return;
    }
    // The connection to a machine that has lost power stays open for a while, so only a new
    // handshake shows that its member is running.
    this.#unconfirmed ??= new Set(others);
    const unconfirmed = others.filter((member) => this.#unconfirmed?.has(member));
    for (const member of unconfirmed) peers.refresh(member);
    if (unconfirmed.length > 0) return;
    await this.#excludeBelow(target);
    const pending = others.filter((member) => getVersion(member) < target);
    for (const member of pending) peers.refresh(member);
    if (pending.length > 0) return;

    const context = encodeVersionContext(target);
    const changes = [{ type: "updateNode", nodeId: id, context } as const];
    await raft.changeMembership({ transition: "auto", changes }, { membersOnly: true });
    logger.info({ version: target }, "Cluster version raised");
  }

  /** A member that is down may return with any release, so it counts as the oldest. */
  #getSupported(member: NodeId): number {
    if (this.#parts.peers.connectionTo(member) === null) return 1;
    return this.#announced.get(member)?.maxClusterVersion ?? 1;
  }

  async #excludeBelow(clusterVersion: number): Promise<void> {
    const { directory, peers } = this.#parts;
    if (clusterVersion <= this.versions.clusterVersion) return;
    await directory.update({ clusterVersion });
    // The handshakes announce the version, and close the connections to older releases.
    peers.refreshAll();
  }
}
