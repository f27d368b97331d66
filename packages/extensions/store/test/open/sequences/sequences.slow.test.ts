import assert from "node:assert/strict";
import { selectShard } from "@octopii/test-helpers/select-shard";
import { createRandom } from "@octopii/testing";
import { it } from "vitest";
import {
  applyStep,
  generateStep,
  listCallers,
  listDeclarers,
  listOwners,
  listRunners,
  mayRun,
  type Process,
  type State,
  type Step,
} from "./model.ts";
import { Stage, type TraceEvent } from "./stage.ts";

const stepCount = 14;
const longSeeds = Array.from({ length: 40 }, (_, index) => index + 1);
/** `SEQUENCE_SEEDS=7,8` runs these seeds. The processes need `pnpm build`. */
const seeds =
  process.env.SEQUENCE_SEEDS?.split(",").map(Number) ??
  (process.env.OCTOPII_TEST_LONG === undefined ? [133] : selectShard(longSeeds));

// A sequence mostly waits, so several run at once.
it.concurrent.for(seeds)(
  "runs code only where it is declared (seed %i)",
  { timeout: 600_000 },
  runSequence,
);

async function runSequence(seed: number): Promise<void> {
  const random = createRandom(seed);
  const stage = new Stage();
  const brokenVersion = random.pick([2, 3, 4]);
  let state: State = {
    processes: [],
    version: 0,
    brokenVersion,
    isMarked: false,
    owner: undefined,
  };
  const history = [`Seed ${seed}. The migration to version ${brokenVersion} throws.`];
  let checked = 0;
  const take = async (step: Step): Promise<void> => {
    history.push(JSON.stringify(step));
    const before = state;
    const from = checked;
    const readEvents = () => stage.readTrace().slice(from);
    state = await runStep(stage, before, step, readEvents);
    const events = readEvents();
    checkEvents(events, before, step);
    checked += events.length;
    history.push(`  version ${state.version}, owner ${state.owner?.id}`);
  };
  try {
    for (let count = 0; count < stepCount; count++)
      await take(generateStep(random, state, 10 * (count + 1)));
    // Whatever has happened, a server can take over and has all the data.
    const version = Math.max(state.version, 1);
    await take({ start: [{ id: 1, kind: "server", version, release: 4, isProduction: true }] });
  } catch (cause) {
    const events = stage.readTrace().slice(checked).slice(-20);
    const lines = [...history, "Last events:", ...events.map((one) => JSON.stringify(one))];
    throw new Error([cause, ...lines, stage.output.slice(-3_000)].join("\n"), { cause });
  } finally {
    await stage.close();
  }
}

/** Takes a step, and waits until the expected process serves all callers and has their writes. */
async function runStep(
  stage: Stage,
  before: State,
  step: Step,
  readEvents: () => TraceEvent[],
): Promise<State> {
  let state = applyStep(before, step);
  if ("signal" in step) {
    stage.signal(step.id, step.signal);
    await stage.waitFor("the exit", () => !stage.isAlive(step.id));
  } else {
    for (const one of step.start) stage.start(one, state.brokenVersion);
    for (const one of step.start) {
      const { type } = await stage.waitFor(`the start of ${one.id}`, () =>
        readEvents().find(({ type, id }) => id === one.id && type.startsWith("start")),
      );
      if (type === "started") continue;
      assert(mayFailToStart(one, state), `Process ${one.id} failed to start.`);
      await stage.waitFor("the exit", () => !stage.isAlive(one.id));
      state = applyStep(state, { signal: "SIGKILL", id: one.id });
    }
  }
  const from = readEvents().length;
  const readLater = (): TraceEvent[] => {
    checkEvents(readEvents(), before, step);
    for (const { id } of state.processes) assert(stage.isAlive(id), `Process ${id} has exited.`);
    return readEvents().slice(from);
  };
  const owners = listOwners(state);
  if (owners.length === 0) {
    // A process that would wrongly take the node does so within one call.
    await stage.waitFor("a call of each process", () => {
      const events = readLater();
      return state.processes.every((one) => listResults(events, one).length > 0);
    });
    return { ...state, owner: undefined };
  }
  const owner = await stage.waitFor(`one of ${owners.map(({ id }) => id)} to serve`, () => {
    const events = readLater();
    return owners.find((one) => isServing(events, one, state));
  });
  await checkRows(stage, owner, listDeclarers(before, owner));
  return { ...state, owner };
}

/** A start may fail only if the process could not use the data, and need not wait for its turn. */
function mayFailToStart(one: Process, state: State): boolean {
  if (one.kind === "next build") return false;
  if (one.kind === "server" && one.version > state.version) return listRunners(state).includes(one);
  const owners = listOwners(state);
  return owners.length === 0 || owners.some((owner) => !listCallers(state, owner).includes(one));
}

/** Lists the results of the writes that a process both sent and finished within `events`. */
function listResults(events: TraceEvent[], { id }: Process): TraceEvent[] {
  const own = events.filter((event) => event.id === id && event.key !== undefined);
  return own.filter(({ type }, index) => type !== "sent" && index > 0);
}

/** Whether `owner` has run the last three writes of each caller, and a job if it should. */
function isServing(events: TraceEvent[], owner: Process, state: State): boolean {
  if (mayRun("jobs", owner) && !events.some(({ type }) => type === "job")) return false;
  return listCallers(state, owner).every((caller) => {
    const results = listResults(events, caller).slice(-3);
    return results.length === 3 && results.every((result) => result.owner === owner.id);
  });
}

/** Checks that each event of a step happened in a process that the rules allow. */
function checkEvents(events: TraceEvent[], before: State, step: Step): void {
  const after = applyStep(before, step);
  const processes = [...before.processes, ...after.processes];
  const runners = [...listRunners(before), ...listRunners(after)];
  const keepsOwner = before.owner !== undefined && listRunners(after).includes(before.owner);
  for (const event of events) {
    const one = processes.find(({ id }) => id === event.id);
    assert(one, `An event of a process that has exited: ${JSON.stringify(event)}`);
    const check = (isAllowed: boolean, problem: string): void =>
      assert(isAllowed, `${problem}: ${JSON.stringify(event)}`);
    const hasVersion = one.version === before.version || one.version === after.version;
    // During a handover, a server with a lower release may run the node for a moment.
    const isRunner = runners.includes(one) || (one.kind === "server" && hasVersion);
    if (event.type === "command")
      check(keepsOwner ? one === before.owner : isRunner, "The wrong process ran a command");
    if (event.type === "job") check(isRunner && mayRun("jobs", one), "The wrong process ran a job");
    if (event.type === "migration") {
      const isDue = runners.some(({ version }) => version === one.version);
      const isAllowed = (runners.includes(one) || one.kind === "server") && isDue;
      check(isAllowed && mayRun("migrations", one), "A migration started too early");
    }
    if (event.type === "acknowledged")
      check(hasVersion && one.kind !== "next build", "A write should have failed");
    // The calls of a server wait for a handover, and for the older servers to exit.
    const isStopping = "signal" in step && step.id === one.id;
    const canServe = one.version >= after.version && one.version !== after.brokenVersion;
    if (event.type === "failed" && one.kind === "server" && canServe && !isStopping)
      check(/TIMEOUT|UNAVAILABLE/.test(`${event.code}`), "A server's write did not wait");
  }
}

/** Checks every write so far: once if acknowledged, never if it failed, and otherwise either. */
async function checkRows(stage: Stage, owner: Process, declarers: Process[]): Promise<void> {
  const trace = stage.readTrace();
  stage.requestRows(owner.id);
  const { rows, declared } = await stage.waitFor("the rows", () =>
    stage.readTrace().find(({ type }, index) => type === "rows" && index >= trace.length),
  );
  for (const { id, version, release } of declarers) {
    const isDeclared = declared?.some((one) => one.version === version && one.release === release);
    assert(isDeclared, `The code of process ${id} is not declared.`);
  }
  const counts = new Map(rows);
  for (const [key, count] of counts) assert.equal(count, 1, `Write ${key} ran ${count} times.`);
  for (const { type, key = "", outcome } of trace) {
    if (type === "acknowledged") assert(counts.has(key), `Write ${key} is lost.`);
    if (outcome === "failed") assert(!counts.has(key), `Write ${key} failed, but was applied.`);
  }
}
