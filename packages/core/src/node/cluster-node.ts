import type { NodeId, TlsCredentials } from "@octopii/interfaces";
import type { Method, NotifyOptions, OneWayMethod, RpcMetadata } from "@octopii/rpc";
import { createShippingLane } from "@octopii/shipping-lane";
import type { CallOptions, QueryOptions } from "../call-options.js";
import { CoreError, configurationError, notBytes, refusalOf } from "../errors.js";
import { MemberLane, type NodeLane } from "../lane/node-lane.js";
import { Operator } from "../operations/operations.js";
import { operateOrPassOn } from "../operations/passing.js";
import type { OperationMessage, OperationRequest } from "../operations/request.js";
import { AddressBook } from "../replica/address-book.js";
import { haltedError } from "../replica/halt.js";
import type { TaskContext } from "../runtime/task.js";
import { type ServedNode, serveNode } from "../service/node-service.js";
import { Pauses } from "../service/pauses.js";
import { readIndexForClient } from "../service/read-index.js";
import { type AttemptOptions, Attempts } from "../service/retry.js";
import { decodeEnvelope, encodePlain } from "../sessions/envelope.js";
import { resultOf } from "../sessions/outcome.js";
import { openSession, type Session } from "../sessions/session.js";
import type { StateMachine } from "../state-machine/state-machine.js";
import { type NodeEvents, NodeNews } from "./events.js";
import { joinCluster } from "./joining.js";
import { committedEntries, type LogEntriesOptions, type LogEntry } from "./log-entries.js";
import type { Node } from "./node.js";
import { type NodeFrame, openParts, type Running } from "./opening.js";
import { type NodeConfig, type NodeOptions, resolveNodeOptions } from "./options.js";
import { completeParts, type NodeParts } from "./parts.js";
import type { MemberStatus, NodeStatus, PeerProgress } from "./status.js";
import { progressOf, statusOf } from "./status-of.js";

/**
 * Makes a node; nothing happens until it is started.
 * @throws {CoreError} `CONFIGURATION_INVALID`, listing every problem of the options at once.
 */
export function createNode(options: NodeOptions, parts: NodeParts): Node {
  const machine: Partial<StateMachine> | undefined = parts?.stateMachine;
  if (typeof machine?.apply !== "function" || typeof machine.query !== "function") {
    throw configurationError([
      "the second argument needs a stateMachine with the methods apply and query",
    ]);
  }
  if (parts.services !== undefined && typeof parts.services?.find !== "function") {
    throw configurationError([
      "services must be a router, as createRouter of @octopii/rpc makes one",
    ]);
  }
  return new ClusterNode(resolveNodeOptions(options, parts.transport !== undefined), parts);
}

/** What callers see of a node: its life, and each call with its deadline. What it consists of is opened by `openParts`. */
class ClusterNode extends Operator implements Node {
  readonly shippingLane: NodeLane;
  readonly #frame: NodeFrame;
  readonly #pauses: Pauses;
  #running: Running | null = null;
  #starting: Promise<void> | null = null;
  #closing: Promise<void> | null = null;

  constructor(config: NodeConfig, parts: NodeParts) {
    super();
    const ports = completeParts(parts, config, () => this.close());
    this.#pauses = new Pauses(ports.scheduler);
    const lane = createShippingLane(
      { ...ports, random: ports.random.fork("shipping-lane") },
      config.shippingLane,
    );
    lane.onOffer = ports.onOffer;
    this.shippingLane = new MemberLane(lane, (connectionNow, options) =>
      this.#attempts(options).run(async () => connectionNow(this.#expectRunning().peers)),
    );
    this.#frame = {
      config,
      ports,
      lane,
      book: new AddressBook(config.members),
      news: new NodeNews(ports.scheduler, ports.logger),
    };
  }

  get events(): NodeEvents {
    return this.#frame.news.emitter;
  }

  get id(): NodeId {
    return this.#frame.config.id;
  }

  start(): Promise<void> {
    if (this.#closing !== null)
      return Promise.reject(
        new CoreError("OCTOPII_CORE_NOT_RUNNING", "The node was closed; make a new one."),
      );
    this.#starting ??= this.#start();
    return this.#starting;
  }

  propose(command: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    const refusal = refusalOf(command, this.#frame.config.maxEntryBytes);
    return refusal === null
      ? this.#proposeEntry(encodePlain(command), options)
      : Promise.reject(refusal);
  }

  openSession(options: CallOptions = {}): Promise<Session> {
    const { clock } = this.#frame.ports;
    const { maxEntryBytes, requestTimeoutMs } = this.#frame.config;
    const host = {
      clock,
      pauses: this.#pauses,
      requestTimeoutMs,
      refusalOf: (command: Uint8Array) => refusalOf(command, maxEntryBytes),
      send: (bytes: Uint8Array, limits: CallOptions) => this.#proposeEntry(bytes, limits),
      query: (request: Uint8Array, limits: QueryOptions) => this.query(request, limits),
    };
    return openSession(host, options);
  }

  query(request: Uint8Array, options: QueryOptions = {}): Promise<Uint8Array> {
    return this.#query(request, options);
  }

  async #query(request: Uint8Array, options: QueryOptions & AttemptOptions): Promise<Uint8Array> {
    const { consistency, retryMs } = options;
    const misuse = notBytes("A query", request);
    if (misuse !== null) throw misuse;
    return this.#attempts(options).run(async (attempt) => {
      const { raft, replica } = this.#expectRunning();
      const limits = { lease: consistency === "lease", ...attempt };
      if (consistency !== "stale")
        await (retryMs === undefined ? raft.readIndex(limits) : readIndexForClient(raft, limits));
      return replica.query(request);
    });
  }

  status(): NodeStatus {
    const { config, book } = this.#frame;
    const { raft, replica } = this.#running ?? {};
    return statusOf(config, raft?.status(), replica?.halt ?? null, this.#isStopped, book);
  }

  get isLeader(): boolean {
    return !this.#isStopped && this.#running?.raft.status().role === "leader";
  }

  get leader(): NodeId | null {
    return this.status().leaderId || null;
  }

  membership(): readonly MemberStatus[] {
    return this.status().members;
  }

  peerProgress(): readonly PeerProgress[] {
    const raft = this.#running?.raft;
    return raft === undefined || this.#isStopped ? [] : progressOf(raft.status());
  }

  protected operate(request: OperationRequest, options: CallOptions): Promise<void> {
    return this.#operate({ request, isPassedOn: false }, options);
  }

  snapshot(options: CallOptions = {}): Promise<number> {
    return this.#attempts(options).once(
      async (attempt) => (await this.#expectRunning().raft.snapshot(attempt)).index,
    );
  }

  campaign(): void {
    this.#expectRunning().raft.campaign();
  }

  setElectionEnabled(isEnabled: boolean): void {
    this.#expectRunning().raft.setElectionEnabled(isEnabled);
  }

  async logEntries(from: number, options: LogEntriesOptions = {}): Promise<readonly LogEntry[]> {
    const { raft, storage } = this.#expectRunning();
    return committedEntries(raft, storage, from, options);
  }

  async call<Request, Response>(
    member: NodeId,
    method: Method<Request, Response>,
    request: Request,
    { metadata, ...options }: CallOptions & { readonly metadata?: RpcMetadata } = {},
  ): Promise<Response> {
    const { memberCalls } = this.#expectRunning();
    return memberCalls.call(
      member,
      method,
      request,
      this.#attempts(options),
      metadata === undefined ? {} : { metadata },
    );
  }

  notify<Message>(
    member: NodeId,
    method: OneWayMethod<Message>,
    message: Message,
    options: NotifyOptions = {},
  ): boolean {
    return this.#expectRunning().memberCalls.notify(member, method, message, options);
  }

  async replaceCredentials(credentials: TlsCredentials): Promise<void> {
    const { own } = this.#expectRunning();
    if (own === null)
      throw configurationError(["the transport was passed in: replace the credentials there"]);
    await own.replace(credentials);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #start(): Promise<void> {
    const running = await openParts(this.#frame);
    this.#running = running;
    const { clientRetryMs: retryMs, maxEntryBytes } = this.#frame.config;
    const served: ServedNode = {
      propose: async (data, options) => {
        const refusal = refusalOfEntry(data, maxEntryBytes);
        if (refusal !== null) throw refusal;
        return this.#proposeEntry(data, { ...options, retryMs });
      },
      query: (request, options) => this.#query(request, { ...options, retryMs }),
      operate: (message, options) => this.#operate(message, { ...options, retryMs }),
      snapshot: (options) => this.snapshot(options),
      status: () => this.status(),
    };
    serveNode(running.rpc.router, served, maxEntryBytes);
    const { config, ports } = this.#frame;
    const { contact } = config;
    if (contact === null) return;
    const join = (context: TaskContext): Promise<void> =>
      joinCluster(this.#frame, running, contact, context);
    ports.background.tasks.spawn(join, { name: "join", onClose: "cancel" });
  }

  get #isStopped(): boolean {
    return (
      this.#running === null || this.#running.raft.stoppedBy !== null || this.#closing !== null
    );
  }

  /** @param data - as it is to stand in the log. */
  #proposeEntry(data: Uint8Array, options: AttemptOptions): Promise<Uint8Array> {
    return this.#attempts(options).run(async (attempt) => {
      const { raft, replica } = this.#expectRunning();
      if (replica.halt !== null) throw haltedError(replica.halt, "failed");
      return resultOf(await raft.propose(data, attempt));
    });
  }

  #operate(message: OperationMessage, options: AttemptOptions): Promise<void> {
    const expectRunning = () => ({ ...this.#expectRunning(), book: this.#frame.book });
    const attempts = (one: AttemptOptions): Attempts => this.#attempts(one);
    return operateOrPassOn({ id: this.id, expectRunning, attempts }, message, options);
  }

  async #close(): Promise<void> {
    this.#pauses.end(closed());
    // A start under way finishes, or fails and cleans up, before anything is taken apart.
    await this.#starting?.catch(() => undefined);
    const { lane, ports } = this.#frame;
    await lane.close();
    await (this.#running ?? ports.background).close();
  }

  #expectRunning(): Running {
    if (this.#running !== null && this.#closing === null) return this.#running;
    throw this.#closing === null
      ? new CoreError("OCTOPII_CORE_NOT_RUNNING", "The node is not started yet.")
      : closed();
  }

  #attempts(options: AttemptOptions): Attempts {
    const { ports, config } = this.#frame;
    return new Attempts(ports.clock, this.#pauses, options, config.requestTimeoutMs);
  }
}

const closed = (): CoreError => new CoreError("OCTOPII_CORE_NOT_RUNNING", "The node was closed.");

/** Why what a client proposes does not go into the log; null if nothing is wrong. */
function refusalOfEntry(data: Uint8Array, maxEntryBytes: number): Error | null {
  const envelope = decodeEnvelope(data);
  // An operator's decision: the leader alone knows whether it can be carried out.
  if (envelope.kind === "skip") {
    return new CoreError(
      "OCTOPII_CORE_CHANGE_REFUSED",
      "Nobody can propose that an entry is skipped: ask for it by skipEntry.",
    );
  }
  return "command" in envelope ? refusalOf(envelope.command, maxEntryBytes) : null;
}
