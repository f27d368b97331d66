import { randomBytes } from "node:crypto";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { readCpuMs, stopAll } from "../cluster/cluster.ts";
import { createProbedProcess, waitUntilIdle } from "../cluster/probed-member.ts";
import { isContending, isSelected, readSettings } from "../cluster/settings.ts";
import { runRounds, warmUp } from "../cluster/take-turns.ts";
import { createRow, expectNone, median, type Row } from "../row.ts";
import { withDirectory } from "../store/cluster.ts";
import { benchBulk } from "./bulk.ts";
import { compareBuilds } from "./compare-builds.ts";
import { type Contender, createContenders, type Role } from "./contenders.ts";
import type { RelayOptions, RelayProbes } from "./delay-relay.ts";
import { mebibyte } from "./file-probes.ts";
import { benchLonePuts, hasLonePuts } from "./lone-puts.ts";
import { natsTitle } from "./nats-cluster.ts";
import { benchServing, servings } from "./serving.ts";
import { laneWorkload, largeMebibytes, type Workload, workloads } from "./workloads.ts";

/** One contender's part in each round of a workload. */
interface Turn {
  readonly contender: Contender;
  readonly role: Role;
  readonly workload: Workload;
}

const settings = readSettings({ rounds: 7, roundMs: 500 });
const idleWindowMs = 100;
const laneRow = `files/leader/${laneWorkload.name}`;

const getRowName = (role: Role, { name }: Workload): string => `files/${role}/${name}`;
const listRoles = (workload: Workload): Role[] =>
  (Object.keys(workload.goals) as Role[]).filter((role) => isSelected(getRowName(role, workload)));

/**
 * Compares replicated files with the object store of NATS, the bare shipping lane, express.static
 * and commands.
 */
export async function benchFiles(): Promise<Row[]> {
  const selected = workloads.filter((workload) => listRoles(workload).length > 0);
  const needsClusters = selected.length > 0 || servings.length > 0 || hasLonePuts;
  const rows = [...(needsClusters ? await benchClusters(selected) : []), ...(await benchBulk())];
  if (rows.length > 0) return rows;
  throw new RangeError("OCTOPII_BENCH_WORKLOADS matches no row. See bench/README.md for names.");
}

function benchClusters(selected: readonly Workload[]): Promise<Row[]> {
  return withDirectory(async (directory) => {
    const contenders = await createContenders(directory, selected.length > 0);
    const relay = await createProbedProcess<RelayProbes>(
      "../files/delay-relay.ts",
      { roundTripMs: 50 } satisfies RelayOptions,
      join(directory, "relay"),
    );
    const processes = [relay, ...contenders.flatMap((contender) => contender.processes)];
    try {
      relay.start();
      const path = join(directory, "large");
      if (selected.some(({ name }) => name === "large-put"))
        for (let left = largeMebibytes; left > 0; left--)
          appendFileSync(path, randomBytes(mebibyte), { flush: left === 1 });
      await relay.waitUntilServing();
      for (const { name, client, addresses, findCaller, processes } of contenders) {
        console.error(`files: filling ${name}`);
        for (const one of processes) one.start();
        await client.waitUntilServing();
        await findCaller("leader");
        for (const { set, isDistant } of selected) {
          if (set) await client.call("fill", set);
          if (isDistant) await client.call("connectDistant", await relay.call("relay", addresses));
        }
        await waitUntilIdle(processes);
      }
      const builds = contenders.filter(({ name }) => name !== "nats");
      return [
        ...(await compare(selected, contenders, path)),
        ...(await benchServing(builds, directory, settings)),
        ...(await benchLonePuts(builds, settings)),
      ];
    } finally {
      await stopAll(processes, "SIGTERM");
    }
  });
}

async function compare(
  selected: readonly Workload[],
  contenders: readonly Contender[],
  path: string,
): Promise<Row[]> {
  const measure = (turn: Turn, durationMs: number) => measureTurn(turn, durationMs, path);
  // The workloads share most of their code, and the roles their processes. Each contender's warm-up
  // is therefore divided among the workloads, and all of it precedes the first round.
  for (const workload of selected) {
    console.error(`files: warming up ${workload.name}`);
    const role = listRoles(workload)[0] as Role;
    const turns = contenders.map((contender) => ({ contender, role, workload }));
    const warmUpMs = settings.warmUpMs / (workload.isBatched ? 1 : selected.length);
    await warmUp({ contenders: turns, measure, settle }, { ...settings, warmUpMs });
  }
  const rows: Row[] = [];
  for (const workload of selected) {
    const turns = listTurns(workload, contenders);
    const series = await runRounds({ contenders: turns, measure, settle }, settings);
    const rates = new Map<Turn, number[]>();
    for (const [at, turn] of turns.entries()) {
      const results = series[at] ?? [];
      rates.set(
        turn,
        results.map(({ rate }) => rate),
      );
      const cpuMs = Math.round(median(results.map((result) => result.cpuMs)));
      console.error(`files: ${describe(turn)}, CPU time of all processes per round: ${cpuMs} ms`);
    }
    rows.push(...listRoles(workload).flatMap((role) => createRows(workload, role, rates)));
  }
  return rows;
}

const describe = ({ contender, role, workload }: Turn): string =>
  `${role}/${workload.name} of ${contender.name}`;

function listTurns(workload: Workload, contenders: readonly Contender[]): Turn[] {
  const roles = listRoles(workload);
  const turns = contenders.flatMap((contender): Turn[] => {
    if (contender.name === "nats") return [{ contender, role: "client", workload }];
    // To save time, the control skips the rows of a node that have no goal.
    return roles
      .filter((role) => contender.name !== "control" || role === "client" || workload.goals[role])
      .map((role) => ({ contender, role, workload }));
  });
  if (workload.name === "large-put" && roles.includes("leader") && isSelected(laneRow))
    turns.push({ contender: contenders[0] as Contender, role: "leader", workload: laneWorkload });
  return turns;
}

async function measureTurn(turn: Turn, durationMs: number, path: string) {
  const { contender, role, workload } = turn;
  const caller = await contender.findCaller(role);
  const beforeMs = readCpuMs(contender.processes);
  const { rate, failures } = await workload.run(caller, { durationMs, path });
  // A peer's failures would flatter this build, so they fail the run too. An older build may have
  // known faults.
  if (contender.name !== "baseline") expectNone(failures, `calls failed in ${describe(turn)}`);
  else if (failures > 0) console.error(`files: ${failures} calls failed in ${describe(turn)}`);
  return { rate, cpuMs: readCpuMs(contender.processes) - beforeMs };
}

/** A put returns before the third copy is complete, which must not slow the next turn down. */
async function settle({ contender, workload }: Turn): Promise<void> {
  await waitUntilIdle(contender.processes, idleWindowMs);
  if (workload.cleanUp === undefined) return;
  await workload.cleanUp(contender);
  await waitUntilIdle(contender.processes, idleWindowMs);
}

/** Returns a row against NATS, and one against each other contender that had a turn. */
function createRows(workload: Workload, role: Role, rates: ReadonlyMap<Turn, number[]>): Row[] {
  const find = (name: Contender["name"], from = role, work = workload): number[] | undefined =>
    [...rates].find(
      ([turn]) => turn.contender.name === name && turn.role === from && turn.workload === work,
    )?.[1];
  const name = getRowName(role, workload);
  const samples = find("this build") ?? [];
  const figure = { name, unit: workload.unit, better: "more", samples } as const;
  const nats = { name: natsTitle, samples: find("nats", "client") ?? [] };
  const goalRatio = workload.goals[role] ?? undefined;
  const rows = [createRow(isContending("nats") ? { ...figure, peer: nats, goalRatio } : figure)];
  rows.push(...compareBuilds(figure, (build) => find(build)));
  const lane = find("this build", role, laneWorkload);
  if (lane !== undefined) {
    const peer = { name: "the lane to one member", samples: lane };
    rows.push(createRow({ ...figure, name: laneRow, peer, goalRatio: 0.5 }));
  }
  return rows;
}
