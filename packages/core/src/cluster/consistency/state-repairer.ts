import type { NodeId } from "@octopii/interfaces";
import { type Index, listMembers, type SnapshotMetadata, type SnapshotWriter } from "@octopii/raft";
import { isDamage, memberGroup } from "@octopii/raft-server/internal";
import { cborCodec, defineStream, type StreamMethod } from "@octopii/rpc";
import type { NodeParts } from "../../context/node-parts.ts";
import { toRpcError } from "../../protocol/error-mapping.ts";
import { maxCallTimeoutMs } from "../../protocol/retry.ts";
import type { DivergenceDetector } from "../../replication/divergence/divergence-detector.ts";
import { CoreError } from "../../types/errors.ts";

/** Takes a snapshot at or after an index. Streams its metadata, then its bytes. */
const stateMethod: StreamMethod<Index, SnapshotMetadata | Uint8Array> = defineStream(
  "octopii.state",
  {
    request: cborCodec(),
    response: cborCodec(),
    cancelOnClose: true,
  },
);

/** More attempts within `attemptWindowMs` mean that the cause is still there. */
const maxAttempts = 5;
const attemptWindowMs = 3_600_000;
/** Fits in an RPC message, however small `maxEntryBytes` is. */
const maxMessageBytes = 32 * 1024;

/**
 * Repairs the state of a state machine with `integrity`, while the node keeps voting and
 * replicating. The state is rebuilt from the node's snapshot and log. If those are corrupt, or may
 * hold a state that the majority does not have, another member's snapshot is copied first.
 */
export class StateRepairer {
  readonly #detector: DivergenceDetector;
  readonly #node: NodeParts;
  readonly #closing = new AbortController();
  #attemptTimes: number[] = [];
  /** The members to copy a snapshot from, in order. Empty if this node's own is usable. */
  #sources: NodeId[] = [];
  #repairing: Promise<void> | null = null;
  #isExhausted = false;

  constructor(node: NodeParts, detector: DivergenceDetector) {
    this.#node = node;
    this.#detector = detector;
    node.rpc.router.handleStream(stateMethod, (requests, { signal }) =>
      this.#serve(requests, signal),
    );
    node.events.emitter.on("alarm", () => this.#repairIfDamaged());
  }

  /** Call it once per round of hash reports. */
  runRound(): void {
    const { integrity } = this.#node.dependencies.stateMachine;
    if (integrity === undefined) return;
    const { stateMachine } = this.#node.group;
    // A replica has no hashes while its state is damaged or being replaced.
    if (stateMachine.getHashes() !== null) {
      this.#isExhausted = false;
      const outvoting = this.#detector.listOutvoting();
      // A difference that returns after every repair comes from the code, as in a rolling deploy.
      // Marking the state as damaged with no attempts left would take the node out of service until
      // a restart. It keeps serving instead, with the alarm `stateDiverged`.
      this.#sources = this.#hasAttemptsLeft() ? outvoting : [];
      if (this.#sources.length === 0) integrity.scrub();
      else stateMachine.damage.report("it differs from that of a majority of the voters");
    }
    this.#repairIfDamaged();
  }

  /** Starts no more repairs. Closing the group aborts the running one. */
  stop(): void {
    this.#closing.abort();
  }

  /** Resolves when the last repair has ended. */
  async close(): Promise<void> {
    await this.#repairing;
  }

  #repairIfDamaged(): void {
    const { raft, stateMachine } = this.#node.group;
    const isRunning = raft.stoppedBy === null && !this.#closing.signal.aborted;
    if (stateMachine.damage.description === null || !isRunning) return;
    this.#detector.reset();
    this.#repairing ??= this.#repair().finally(() => {
      this.#repairing = null;
    });
  }

  /** Makes one attempt. The next round makes another if the state is still damaged. */
  async #repair(): Promise<void> {
    const { config, logger } = this.#node;
    const { raft, stateMachine, history } = this.#node.group;
    if (this.#isExhausted || !this.#hasAttemptsLeft()) return this.#stopRepairing();
    if (this.#sources.length > 0 && !(await this.#copySnapshot())) return;
    const { snapshotIndex } = history;
    // A copied snapshot may be ahead of this node. A rebuild from it would then end without
    // clearing the damage, and waste an attempt. Wait for a round in which Raft has reached its
    // index. A damaged replica ignores entries, but Raft counts them as applied.
    if (snapshotIndex > history.appliedIndex || this.#closing.signal.aborted) return;
    if (stateMachine.damage.description === null) return;
    this.#countAttempt();
    try {
      await stateMachine.rebuilder.repair();
    } catch (error) {
      // A newer snapshot may have removed the files that the repair was reading, so the error
      // proves no damage. The next round starts from that snapshot.
      if (history.snapshotIndex !== snapshotIndex) return;
      // If this node's files are corrupt, the next attempt copies another member's snapshot. Any
      // other error stops the node, as does corruption if there is no other member.
      this.#sources = listMembers(raft.status().configuration).filter((id) => id !== config.id);
      if (!isDamage(error) || this.#sources.length === 0) return raft.fail(error);
      logger.error({ error }, "Cannot rebuild the state from this node's files");
    }
    // Raft does not know about a copied snapshot, and would still send followers its older one,
    // which may be corrupt or diverged. Take a new snapshot to replace it. Raft logs any failure.
    if (stateMachine.damage.description === null && snapshotIndex > raft.status().snapshotIndex)
      raft.snapshot().catch(() => undefined);
  }

  /** @returns False if it failed. The next call then tries the next member. */
  async #copySnapshot(): Promise<boolean> {
    const { memberCalls, snapshots, group, logger } = this.#node;
    const { signal } = this.#closing;
    const source = this.#sources.shift() as NodeId;
    this.#sources.push(source);
    let writer: SnapshotWriter | undefined;
    let index = 0;
    try {
      // The log may be compacted up to this node's own snapshot, so an older copy could leave a
      // gap.
      const minIndex = group.history.snapshotIndex;
      for await (const message of memberCalls.streamNow(source, stateMethod, [minIndex], signal)) {
        if (message instanceof Uint8Array) await writer?.write(message);
        else {
          index = message.index;
          writer = await group.snapshotGate.wrap(snapshots).create(memberGroup, message);
        }
      }
      await writer?.commit();
    } catch (error) {
      if (!signal.aborted) logger.warn({ error, source }, "Failed to copy a member's snapshot");
      // Count the attempt only if a transfer began. A member that is merely unreachable would
      // otherwise use up all attempts within seconds.
      if (index > 0) this.#countAttempt();
      return false;
    } finally {
      await writer?.abort();
    }
    logger.info({ source, index }, "Copied a member's snapshot");
    // `history.snapshotIndex` is the higher of this index and Raft's own `snapshotIndex`, so the
    // rebuild now starts from the copy.
    group.history.copiedIndex = index;
    this.#sources = [];
    return true;
  }

  async *#serve(
    requests: AsyncIterable<Index>,
    signal: AbortSignal,
  ): AsyncGenerator<SnapshotMetadata | Uint8Array, void, void> {
    const { group, snapshots } = this.#node;
    try {
      for await (const minIndex of requests) {
        group.expectWorking();
        group.expectMajorityState();
        const metadata = await group.raft.snapshot({ timeoutMs: maxCallTimeoutMs, signal });
        if (metadata.index < minIndex) {
          const message = `Node ${this.#node.config.id} has not applied entry ${minIndex} yet. Retry later.`;
          throw new CoreError("OCTOPII_UNAVAILABLE", message);
        }
        yield metadata;
        for await (const chunk of snapshots.read(memberGroup, metadata.index))
          for (let at = 0; at < chunk.length; at += maxMessageBytes)
            yield chunk.subarray(at, at + maxMessageBytes);
      }
    } catch (error) {
      throw toRpcError(error);
    }
  }

  #countAttempt(): void {
    this.#attemptTimes.push(this.#node.clock.now());
  }

  #hasAttemptsLeft(): boolean {
    const since = this.#node.clock.now() - attemptWindowMs;
    this.#attemptTimes = this.#attemptTimes.filter((time) => time > since);
    return this.#attemptTimes.length < maxAttempts;
  }

  #stopRepairing(): void {
    this.#isExhausted = true;
    const { alarms, stateMachine } = this.#node.group;
    const message = `The node serves no calls, because ${stateMachine.damage.description}. It made ${maxAttempts} repairs within an hour, and makes no more. Check its disk and memory, then empty its data directory and restart it. If it is the only node, restart it on its own directory.`;
    alarms.raise({ type: "stateDamaged", message });
  }
}
