import {
  type CausalSession,
  defineModule,
  isRejection,
  type QueryContext,
  type Store,
  type StoreNode,
  table,
} from "../../../packages/extensions/store/src/index.ts";
import type { Clock } from "../../../packages/interfaces/src/index.ts";
import { sometimes } from "../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import { toCoreError } from "../../../packages/testkit/simulator/src/store/store-service.ts";
import type { SeededRandom } from "../../../packages/testkit/testing/src/index.ts";

const userCount = 2;
const timeoutMs = 1_000;
/** No run lasts this long, so the number of delayed jobs only grows. */
const jobDelayMs = 10 * 365 * 24 * 3_600_000;
const steps = ["read", "read", "rejectedRead", "write", "enqueue", "enqueue", "rejected"] as const;

/** Two counts that only grow. A command that enqueues a job does not change the revision. */
interface View {
  readonly writes: number;
  readonly jobs: number;
}

/** The calls that one user makes in one session. */
export interface SessionRequest {
  readonly user: number;
  /** Replaces the user's token with one that requires a linearizable read. */
  readonly badToken: string | undefined;
  readonly steps: readonly (typeof steps)[number][];
}

const emptyView: View = { writes: 0, jobs: 0 };
const isOlder = (a: View, b: View): boolean => a.writes < b.writes || a.jobs < b.jobs;
const merge = (a: View, b: View): View => ({
  writes: Math.max(a.writes, b.writes),
  jobs: Math.max(a.jobs, b.jobs),
});

const tables = { sessionWrites: table<number>() };

const getView = ({ db, jobs }: Pick<QueryContext<typeof tables>, "db" | "jobs">): View => ({
  writes: db.sessionWrites.get("") ?? 0,
  jobs: jobs.status().find(({ name }) => name === "never")?.counts.delayed ?? 0,
});

const defineCounts = (onRead: () => void) =>
  defineModule({
    tables,
    commands: {
      countWrite: (context) => {
        context.db.sessionWrites.set("", getView(context).writes + 1);
        return getView(context);
      },
      countJob: (context) => {
        context.enqueue("never", undefined, { delayMs: jobDelayMs });
        return getView(context);
      },
      rejectWithView: (context) => context.reject("VIEW", getView(context)),
    },
    queries: {
      view: (context, input: { known: View; caller: string; rejects: boolean }) => {
        onRead();
        const view = getView(context);
        if (isOlder(view, input.known)) sometimes(`node behind the session of a ${input.caller}`);
        return input.rejects ? context.reject("VIEW", view) : view;
      },
    },
    jobs: { never: async () => undefined },
  });

type Counts = ReturnType<typeof defineCounts>;
/** Only a node has `cluster`. */
type Endpoint = Pick<Store<Counts>, "startCausalSession" | "queries"> &
  Partial<Pick<StoreNode<never>, "cluster">>;

/** Draws a request. It ends with a read, which checks the steps before it. */
export const drawSessionRequest = (random: SeededRandom): SessionRequest => ({
  user: random.below(userCount),
  badToken: random.chance(1, 5) ? random.pick(["", "junk", "9000000000000000.1"]) : undefined,
  steps: [...Array.from({ length: random.below(3) }, () => random.pick(steps)), "read"],
});

/**
 * Runs causal sessions whose tokens move between nodes and clients, as cookies do. Checks that no
 * call sees less than the session has written or read. The calls are not part of the history.
 */
export class CausalChecker {
  /** The store's definition must include it. */
  readonly module: Counts = defineCounts(() => this.#readCount++);
  /** A process has one node or client, and its clock identifies the process. */
  readonly #endpoints = new WeakMap<Clock, Endpoint>();
  /** The token that each user received last, and what the user had seen by then. */
  readonly #cookies = new Map<number, { token: string; known: View }>();
  /** What all sessions have seen. A linearizable read must include it. */
  #newest = emptyView;
  #readCount = 0;
  #violation: OracleViolation | null = null;

  add(clock: Clock, endpoint: Endpoint): void {
    this.#endpoints.set(clock, endpoint);
  }

  /** Starts a request in the process of `clock`. Does nothing if its node has not started. */
  start(clock: Clock, request: SessionRequest): void {
    const endpoint = this.#endpoints.get(clock);
    if (endpoint !== undefined) void this.#run(endpoint, request);
  }

  /** @throws {OracleViolation} if a session has seen an older state than it must. */
  check(): void {
    if (this.#violation !== null) throw this.#violation;
  }

  async #run(endpoint: Endpoint, { user, badToken, steps }: SessionRequest): Promise<void> {
    const cookie = badToken === undefined ? this.#cookies.get(user) : undefined;
    const session = endpoint.startCausalSession(cookie?.token ?? badToken);
    let known = cookie?.known ?? this.#newest;
    let isLinearizable = cookie === undefined;
    for (const step of steps) {
      const { token } = session;
      const call =
        step === "read" || step === "rejectedRead"
          ? this.#read(endpoint, session, known, step === "rejectedRead", isLinearizable)
          : runCommand(session, step);
      const view = await call.catch((error: unknown) => this.#toView(error));
      if (view === null) continue;
      if (isOlder(view, known)) {
        const message = `the step "${step}" of user ${user} with the token "${token}" saw ${JSON.stringify(view)} after ${JSON.stringify(known)}`;
        this.#violation ??= new OracleViolation("causal session", message);
      }
      known = view;
      isLinearizable = false;
      this.#newest = merge(this.#newest, view);
      this.#cookies.set(user, { token: session.token, known });
    }
  }

  #read(
    { cluster, queries }: Endpoint,
    session: CausalSession<Counts>,
    known: View,
    rejects: boolean,
    isLinearizable: boolean,
  ): Promise<View> {
    const input = { known, rejects, caller: cluster ? "node" : "client" };
    const before = this.#readCount;
    const result = session.queries.view(input, { timeoutMs });
    if (cluster === undefined) return result;
    if (this.#readCount === before) {
      // A node that is behind runs no handler for the session, so this read reaches the mark.
      if (!isLinearizable) queries.view(input, { consistency: "stale" }).catch(() => undefined);
    } else if (!cluster.isLeader) sometimes("session read on a follower without a round trip");
    else if (isLinearizable) {
      const isGrowing = cluster.membership().length > 1;
      sometimes(`direct linearizable read${isGrowing ? " beside a learner" : ""}`);
    }
    return result;
  }

  /** Returns the view in a rejection, or null for an error that a fault explains. */
  #toView(error: unknown): View | null {
    if (isRejection(error)) return error.data as View;
    const converted = toCoreError(error);
    if (converted instanceof OracleViolation) this.#violation ??= converted;
    else if (converted === error) throw error;
    return null;
  }
}

function runCommand({ commands }: CausalSession<Counts>, step: string): Promise<View> {
  if (step === "write") return commands.countWrite(undefined, { timeoutMs });
  if (step === "enqueue") return commands.countJob(undefined, { timeoutMs });
  return commands.rejectWithView(undefined, { timeoutMs });
}
