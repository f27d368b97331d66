import type { RpcContext } from "@octopii/rpc";
import type { Lifecycle } from "../context/lifecycle.ts";
import type { NodeContext } from "../context/node-context.ts";
import type { NodeParts } from "../context/node-parts.ts";
import { decodeEnvelope, type Envelope, encodeRandomOpen, isOpen } from "../protocol/envelope.ts";
import { forwardMethod } from "../protocol/methods.ts";
import type { AttemptLimits } from "../protocol/retry.ts";
import type { SessionDependencies } from "../protocol/session.ts";
import type { DiskMonitor } from "../storage/space/disk-monitor.ts";
import type { CallOptions } from "../types/call-options.ts";
import { CoreError, closedNodeError, findCommandError } from "../types/errors.ts";
import { findAddresseeError } from "../types/state-machine.ts";
import { authorizeCommand } from "./authorize-command.ts";
import { waitUntilApplied } from "./forwarded-commit.ts";
import { type Forwarder, getForwardedCaller, isForwarded, type LeaderCall } from "./forwarder.ts";

interface Parts extends NodeParts {
  readonly diskMonitor: DiskMonitor;
  readonly forwarder: Forwarder;
}

/** Brings the proposals of a node's sessions and of other processes to the leader. */
export class Proposer {
  /** What a session needs to send its commands through this node. */
  readonly forSessions: SessionDependencies;
  readonly #context: NodeContext;
  readonly #life: Lifecycle<Parts>;

  constructor(life: Lifecycle<Parts>, query: SessionDependencies["query"]) {
    const { config, clock, scheduler, retryTimers } = life.context;
    this.#context = life.context;
    this.#life = life;
    this.forSessions = {
      query,
      pending: life.pending,
      describeCauses: life.describeUnreachable,
      clock,
      scheduler,
      retryTimers,
      requestTimeoutMs: config.requestTimeoutMs,
      findCommandError: (command) =>
        life.isAccepting ? findCommandError(command, config.maxEntryBytes) : closedNodeError(),
      send: (bytes, limits, stateMachine) => {
        this.#checkAddressee(stateMachine);
        // A call that began before `close()` continues for as long as the node drains.
        return this.#attempt(life.expectReady(!retryTimers.isClosed), bytes, limits, undefined);
      },
    };
  }

  /**
   * Proposes an encoded envelope outside this node's sessions. May throw synchronously.
   * @param context - The call, if the entry came from another process.
   */
  propose(data: Uint8Array, options: CallOptions, context?: RpcContext): Promise<Uint8Array> {
    if (context !== undefined) validateRemoteEntry(this.#context, data, context);
    this.#checkAddressee(options.stateMachine);
    const wasAccepted = this.#life.isAccepting;
    const attempt = (limits: AttemptLimits): Promise<Uint8Array> =>
      this.#attempt(this.#life.expectReady(wasAccepted), data, limits, context);
    return this.#life.createRetryContext(options).run(attempt, undefined, this.#life.pending);
  }

  /** @throws {CoreError} `UNAVAILABLE` unless this node has applied the record of `version`. */
  expectClusterVersion(version: number): void {
    const parts = this.#life.expectReady(!this.#context.retryTimers.isClosed);
    parts.group.expectClusterVersion(version);
  }

  #checkAddressee(stateMachine: string | undefined): void {
    const mismatch = findAddresseeError(stateMachine, this.#context.dependencies.stateMachine.name);
    if (mismatch !== null) throw mismatch;
  }

  /** Makes one attempt, here or through the leader. `RetryContext` converts its errors. */
  #attempt(
    parts: Parts,
    data: Uint8Array,
    limits: AttemptLimits,
    context: RpcContext | undefined,
  ): Promise<Uint8Array> {
    const settings = this.#context;
    const { group, diskMonitor, forwarder } = parts;
    group.expectWorking();
    diskMonitor.checkEntry(data);
    const call: LeaderCall<Uint8Array, Uint8Array> = {
      method: forwardMethod,
      request: data,
      runHere: (left) =>
        group.propose(
          // The leader chooses the ID of a session, so that a client cannot reopen another one's.
          isOpen(data) ? encodeRandomOpen(settings.dependencies.random) : data,
          left,
          group.executor &&
            ((command, access) => authorizeCommand(settings, { context, access, command })),
        ),
      onForwarded: (response, left) => waitUntilApplied(parts, response, left),
      context,
      onLeaderChange: "drain",
    };
    return forwarder.run(call, limits);
  }
}

const isOrdered = (envelope: Envelope): boolean =>
  envelope.kind === "command" && envelope.position !== 0;

/** @throws {CoreError} if another process may not propose the entry. */
function validateRemoteEntry(
  { config, dependencies }: NodeContext,
  data: Uint8Array,
  context: RpcContext,
): void {
  const isMembersOwn = isForwarded(context) && getForwardedCaller(context) === undefined;
  if (!dependencies.remoteProposals && !isMembersOwn)
    throw new CoreError(
      "OCTOPII_PERMISSION_DENIED",
      "Permission denied: this node accepts no proposals from clients. Use the client of the application that it runs.",
    );
  const envelope = decodeEnvelope(data);
  const { kind } = envelope;
  if ((kind === "purge" || kind === "file") && isMembersOwn) return;
  if ("command" in envelope) {
    const rejection = findCommandError(envelope.command, config.maxEntryBytes);
    if (rejection !== null) throw rejection;
    if (!isOrdered(envelope))
      throw new CoreError(
        "OCTOPII_PERMISSION_DENIED",
        "The command was refused, because this client runs a release of Octopii that is too old for the cluster. Upgrade Octopii on the client.",
      );
  } else if (kind !== "open" && kind !== "close" && kind !== "malformed") {
    // Every other kind is internal, and would bypass the permission and checks of its operation.
    const message = `A ${kind} entry cannot be proposed directly. Use an admin operation, such as skipEntry().`;
    throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
  }
}
