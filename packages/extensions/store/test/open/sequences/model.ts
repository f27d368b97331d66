import type { SeededRandom } from "@octopii/testing";

/** What a process declares. A script with `isProduction` also stands for `vite build`. */
export interface Program {
  readonly kind: "server" | "alone" | "script" | "next build";
  readonly version: number;
  readonly release: number;
  /** Whether `NODE_ENV` is `production`. Otherwise it is not set, as under cron. */
  readonly isProduction: boolean;
  /** The argument of `startAlone`. */
  readonly asks?: { readonly jobs: boolean; readonly migrations: boolean };
}

export interface Process extends Program {
  readonly id: number;
}

export type Step =
  | { readonly start: readonly Process[] }
  | { readonly signal: "SIGTERM" | "SIGKILL"; readonly id: number };

/** A directory at rest. It follows from the documented rules, and uses no code of the store. */
export interface State {
  readonly processes: readonly Process[];
  /** The version of the data, or 0 if no node has run. */
  readonly version: number;
  /** The migration to this version throws in its first call. */
  readonly brokenVersion: number;
  /** Whether a process with `NODE_ENV=production` has been a server or run the node. */
  readonly isMarked: boolean;
  /** The process that was seen to serve calls. */
  readonly owner: Process | undefined;
}

const isServer = ({ kind }: Program): boolean => kind === "server";

/** Whether the program may run the node if no server does. */
function isFallback({ kind, isProduction }: Program, { isMarked }: State): boolean {
  return kind === "alone" || (kind === "script" && !isProduction && !isMarked);
}

/** Lists the processes of which one must run the node. */
export function listRunners(state: State): Process[] {
  const servers = state.processes.filter((one) => isServer(one) && one.version >= state.version);
  if (servers.length === 0)
    return state.processes.filter((one) => isServer(one) || isFallback(one, state));
  const version = Math.min(...servers.map((one) => one.version));
  const oldest = servers.filter((one) => one.version === version);
  const release = Math.max(...oldest.map((one) => one.release));
  return oldest.filter((one) => one.release === release);
}

/** Lists the processes of which one must serve calls. An owner is never replaced by an equal. */
export function listOwners(state: State): Process[] {
  const runners = listRunners(state);
  if (state.owner !== undefined && runners.includes(state.owner)) return [state.owner];
  // A runner of another version serves no calls, and no rule makes a script give way to another.
  return runners.every(({ version }) => version === state.version) ? runners : [];
}

/** Lists the processes whose calls must succeed while `owner` runs the node. */
export function listCallers(state: State, owner: Process): Process[] {
  return state.processes.filter(
    ({ kind, version, release }) =>
      kind !== "next build" && version === state.version && release <= owner.release,
  );
}

/** Lists the processes whose code must be declared once `owner` serves after a step. */
export function listDeclarers(before: State, owner: Process): Process[] {
  const last = before.owner;
  const isTakeover = last !== undefined && isServer(last) && last.version === owner.version;
  return isTakeover && last.release > owner.release ? [owner, last] : [owner];
}

/** Whether a runner may also run jobs or migrations. */
export const mayRun = (work: "jobs" | "migrations", { asks }: Program): boolean =>
  asks?.[work] ?? true;

export function applyStep(before: State, step: Step): State {
  const processes =
    "start" in step
      ? [...before.processes, ...step.start]
      : before.processes.filter(({ id }) => id !== step.id);
  const marks = (one: Program) => isServer(one) || (one.kind === "alone" && one.isProduction);
  const state = { ...before, processes, isMarked: before.isMarked || processes.some(marks) };
  const upgrader = listRunners(state).find(
    (one) =>
      state.version === 0 ||
      (one.version > state.version &&
        one.version !== state.brokenVersion &&
        mayRun("migrations", one)),
  );
  return upgrader === undefined ? state : { ...state, version: upgrader.version };
}

const maxProcesses = 5;

/** Chooses a step. Started processes get the IDs from `nextId`. */
export function generateStep(random: SeededRandom, state: State, nextId: number): Step {
  const { processes, owner } = state;
  if (random.chance(processes.length, maxProcesses)) {
    const { id } = owner !== undefined && random.chance(6, 10) ? owner : random.pick(processes);
    return { signal: random.pick(["SIGTERM", "SIGKILL"] as const), id };
  }
  const program = generateProgram(random, state);
  // Two processes start together, as the workers of pm2 do.
  const ids = random.chance(2, 10) ? [nextId, nextId + 1] : [nextId];
  return { start: ids.map((id) => ({ id, ...program })) };
}

function generateProgram(random: SeededRandom, state: State): Program {
  const kinds = ["server", "alone", "script", "next build"] as const;
  const kind = random.pick([...kinds, "server", "server", "server", "alone", "script"] as const);
  const current = Math.max(state.version, 1);
  const program = {
    kind,
    version: Math.max(1, current + random.pick([-1, 0, 0, 0, 1, 1])),
    release: random.pick([1, 2, 3]),
    isProduction: kind === "server" || kind === "next build" || random.chance(4, 10),
    ...(kind === "alone" && {
      asks: { jobs: random.chance(3, 10), migrations: random.chance(3, 10) },
    }),
  };
  if (!isFallback(program, state)) return program;
  // Any of several scripts may get the node. The model could not tell whether this one did, so only
  // a script that is certain to get it may migrate the data or mark the directory.
  const hasRivals = listRunners(state).length > 0;
  if (hasRivals && mayRun("migrations", program)) program.version = current;
  if (!state.isMarked && (hasRivals || program.version !== current)) program.isProduction = false;
  return program;
}
