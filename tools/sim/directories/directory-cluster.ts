import type { NodeEvent } from "../../../packages/core/src/index.ts";
import type { Message } from "../../../packages/raft/src/index.ts";
import {
  type RunListener,
  setCurrentRun,
} from "../../../packages/testkit/simulator/src/io/current-run.ts";
import { SingleCluster } from "../../../packages/testkit/simulator/src/oracles/single-cluster.ts";
import {
  OracleViolation,
  runCheck,
  toViolation,
} from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { ClusterPlan } from "../../../packages/testkit/simulator/src/plan/plan.ts";
import { getEventMark } from "../../../packages/testkit/simulator/src/run/marks.ts";
import type { Tracer } from "../../../packages/testkit/simulator/src/run/tracer.ts";
import type { World } from "../../../packages/testkit/testing/src/index.ts";
import { DirectoryOracle } from "./directory-oracle.ts";
import { type DirectoryOwner, SimulatedDirectory } from "./simulated-directory.ts";

/** The time within which a healthy cluster must reach a goal. */
const livenessLimitMs = 30_000;
/** Shorter than a tick, so that a fault can strike between the two changes of a move. */
const pollMs = 10;
/** Both processes respond to a copy, so copies multiply unless their number is limited. */
const maxCopiesInFlight = 12;

/** The directories of a run, and the addresses that lead to them. */
export class DirectoryCluster implements DirectoryOwner, RunListener {
  readonly world: World;
  readonly plan: ClusterPlan;
  readonly isStandalone: boolean;
  readonly oracle: DirectoryOracle = new DirectoryOracle(() => this.world.now());
  readonly ids: readonly number[];
  readonly directories: SimulatedDirectory[] = [];
  readonly reached: Record<string, number> = {};
  /** Whether the messages of duplicate processes also bypass the connections. */
  isMisdelivering = false;
  violation: OracleViolation | null = null;
  readonly #tracer: Tracer | undefined;
  readonly #singleCluster = new SingleCluster();
  /** The host at each address, by `dialer's ID/member's ID`. */
  readonly #hosts = new Map<string, string>();
  #copiesInFlight = 0;

  constructor(world: World, plan: ClusterPlan, isStandalone: boolean, tracer: Tracer | undefined) {
    this.world = world;
    this.plan = plan;
    this.isStandalone = isStandalone;
    this.#tracer = tracer;
    this.ids = Array.from({ length: plan.nodes }, (_, i) => i + 1);
  }

  get running(): SimulatedDirectory[] {
    return this.directories.filter(({ node }) => node !== null);
  }

  get leader(): SimulatedDirectory | undefined {
    return this.directories.find(({ node }) => node?.isLeader);
  }

  list(id: number): SimulatedDirectory[] {
    return this.directories.filter((directory) => directory.id === id);
  }

  /** Returns undefined while the member's storage ID is cleared. */
  findVoter(id: number): SimulatedDirectory | undefined {
    return this.list(id).find((directory) => this.oracle.hasVote(directory));
  }

  /** Adds an empty directory, without starting it. */
  add(id: number): SimulatedDirectory {
    const directory = new SimulatedDirectory(id, this.directories.length + 1, this);
    this.directories.push(directory);
    this.world.note(directory.host, "member:directory", id);
    return directory;
  }

  /** Points a member's address at `directory`. Other dialers keep their cached answer. */
  moveAddress(directory: SimulatedDirectory, dialers: readonly number[] = this.ids): void {
    directory.wasAtAddress = true;
    for (const dialer of dialers) this.#hosts.set(`${dialer}/${directory.id}`, directory.host);
  }

  /** Makes `directory` the only one of its member that runs. */
  mount(directory: SimulatedDirectory): void {
    for (const other of this.list(directory.id)) if (other !== directory) other.stop();
    this.moveAddress(directory);
    directory.start();
  }

  resolve(dialer: SimulatedDirectory, id: number): string {
    return this.#hosts.get(`${dialer.id}/${id}`) ?? `n${id}`;
  }

  /** Runs for `durationMs`, or until `goal` is reached. Returns whether it was. */
  async wait(durationMs: number, goal: () => boolean = () => false): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < durationMs; waitedMs += pollMs) {
      setCurrentRun(this);
      await this.world.runFor(pollMs);
      if (this.violation !== null) throw this.violation;
      if (goal()) return true;
    }
    return false;
  }

  /** Like {@link wait}, but fails the run if `goal` is not reached. */
  async require(what: string, goal: () => boolean): Promise<void> {
    if (await this.wait(livenessLimitMs, goal)) return;
    const nodes = this.running.map((directory) => {
      const { role, term, lastIndex, commitIndex, isRecovering } = directory.node?.status() ?? {};
      const hasVote = this.oracle.hasVote(directory);
      const status = JSON.stringify({ role, term, lastIndex, commitIndex, isRecovering, hasVote });
      return `node ${directory.id} on ${directory.host} ${status}`;
    });
    throw new OracleViolation("liveness", `timed out waiting for ${what} (${nodes.join("; ")})`);
  }

  /** Runs a check inside a callback of a node or a client. */
  check(run: () => void): void {
    runCheck((violation) => {
      this.violation ??= violation;
    }, run);
  }

  sometimes(name: string): void {
    this.reached[name] = (this.reached[name] ?? 0) + 1;
  }

  unhandledRejection(reason: unknown): void {
    this.violation ??= toViolation(reason, "unhandled rejection");
  }

  onStartFailed(error: unknown): void {
    this.violation ??= toViolation(error, "start");
  }

  onEvent(directory: SimulatedDirectory, event: NodeEvent): void {
    const { id, host, node } = directory;
    const mark = getEventMark(event);
    if (mark !== null) this.sometimes(mark);
    if (event.type === "commit") this.world.note(host, "raft:commit", event.index);
    if (event.type === "configuration")
      this.world.note(
        host,
        "raft:configuration",
        JSON.stringify(event.configuration.storageIds ?? {}),
      );
    if (event.type === "role") this.world.note(host, `raft:${event.role}`, event.term);
    if (event.type === "campaign")
      this.check(() => this.#singleCluster.campaigned(id, node?.clusterId ?? 0));
    this.check(() => this.oracle.observe(directory, event));
  }

  onMessage(directory: SimulatedDirectory, direction: "sent" | "received", message: Message): void {
    this.#tracer?.emit(
      directory.host,
      `${direction}:${message.type}`,
      JSON.stringify({ ...message, entries: undefined }),
    );
    this.check(() => this.oracle[direction](directory, message));
    if (direction === "sent" && this.isMisdelivering) this.#misdeliver(directory, message);
  }

  /**
   * Copies a message to every process of its recipient, as if the connection had changed before
   * each message. A node without a cluster ID has passed no handshake yet, and gets no copy.
   */
  #misdeliver(sender: SimulatedDirectory, message: Message): void {
    const { network } = this.world;
    const listRunning = (id: number) =>
      this.list(id).filter(({ node }) => node !== null && node.clusterId !== 0);
    const recipients = listRunning(message.to);
    if (message.type === "InstallSnapshot") return;
    if (recipients.length < 2 && listRunning(sender.id).length < 2) return;
    for (const recipient of recipients) {
      if (this.#copiesInFlight >= maxCopiesInFlight) return;
      if (!network.reachable(sender.host, recipient.host)) continue;
      if (recipients.length > 1 && "granted" in message) this.sometimes("vote misdelivered");
      const copy = structuredClone(message);
      this.#copiesInFlight++;
      this.world.scheduler().setTimer(this.world.random.pick([1, 5, 20, 80]), () => {
        this.#copiesInFlight--;
        recipient.receiver?.receive(sender.id, [copy]);
      });
    }
  }
}
