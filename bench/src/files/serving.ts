import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { Agent, get } from "node:http";
import { dirname, join } from "node:path";
import expressManifest from "express/package.json" with { type: "json" };
import { type Member, readCpuMs } from "../cluster/cluster.ts";
import { runRound } from "../cluster/load.ts";
import { createProbedProcess, waitUntilIdle } from "../cluster/probed-member.ts";
import { isSelected, type Settings } from "../cluster/settings.ts";
import { runRounds, warmUp } from "../cluster/take-turns.ts";
import { createRow, expectNone, type Row } from "../row.ts";
import { compareBuilds } from "./compare-builds.ts";
import type { Contender } from "./contenders.ts";
import { type FileSet, getName } from "./file-probes.ts";
import type { StaticProbes } from "./static-server.ts";

interface Server {
  readonly name: string;
  readonly port: number;
  /** The processes whose CPU time counts. A follower's read also costs the other members some. */
  readonly processes: readonly Member[];
}

const inFlight = 16;

/** The selected rows on the CPU time of a download through HTTP. */
export const servings: readonly { name: string; set: FileSet; goalRatio: number }[] = [
  { name: "files/follower/serve-4KiB", set: { count: 50, bytes: 4_096 }, goalRatio: 1.3 },
  { name: "files/follower/serve-100KiB", set: { count: 50, bytes: 102_400 }, goalRatio: 1.2 },
].filter(({ name }) => isSelected(name));

/** Compares `toFileResponse` on a follower of each cluster with express.static. */
export async function benchServing(
  builds: readonly Contender[],
  directory: string,
  settings: Settings,
): Promise<Row[]> {
  if (servings.length === 0) return [];
  const folder = join(directory, "static");
  const express = await createProbedProcess<StaticProbes>(
    "../files/static-server.ts",
    { folder },
    folder,
  );
  const agent = new Agent({ keepAlive: true });
  express.start();
  try {
    const servers = await Promise.all(builds.map(prepareCluster));
    for (const { set } of servings) writeFiles(folder, set);
    await express.waitUntilServing();
    const peerName = `express.static ${expressManifest.version}`;
    servers.push({ name: peerName, port: await express.call("getHttpPort"), processes: [express] });
    const rows: Row[] = [];
    for (const { name, set, goalRatio } of servings) {
      console.error(name);
      const measure = (server: Server, durationMs: number) =>
        measureCpu(server, set, agent, durationMs);
      const turns = { contenders: servers, measure };
      await warmUp(turns, { ...settings, warmUpMs: settings.warmUpMs / servings.length });
      const series = await runRounds(turns, settings);
      const find = (wanted: string) => series[servers.findIndex((one) => one.name === wanted)];
      const figure = { name, unit: "µs", better: "less" } as const;
      const peer = { name: peerName, samples: find(peerName) ?? [] };
      rows.push(createRow({ ...figure, samples: find("this build") ?? [], peer, goalRatio }));
      rows.push(...compareBuilds(figure, find));
    }
    return rows;
  } finally {
    agent.destroy();
    await express.stop("SIGTERM");
  }
}

async function prepareCluster({ name, client, findCaller, processes }: Contender): Promise<Server> {
  for (const { set } of servings) await client.call("fill", set);
  await waitUntilIdle(processes);
  const port = await (await findCaller("follower")).call("serveHttp");
  return { name, port, processes: processes.filter((one) => one !== client) };
}

function writeFiles(folder: string, set: FileSet): void {
  for (let index = 0; index < set.count; index++) {
    const path = join(folder, getName(set, index));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, randomBytes(set.bytes));
  }
}

/** Returns the microseconds of CPU time for each request. */
async function measureCpu(
  { name, port, processes }: Server,
  set: FileSet,
  agent: Agent,
  durationMs: number,
): Promise<number> {
  const download = (index: number): Promise<true> =>
    new Promise((resolve, reject) => {
      const path = `/${getName(set, index)}`;
      get({ host: "127.0.0.1", port, path, agent }, (response) => {
        let left = set.bytes;
        response.on("data", (chunk: Buffer) => (left -= chunk.length)).on("error", reject);
        response.on("end", () =>
          left === 0 ? resolve(true) : reject(new Error(`The response lacks ${left} bytes.`)),
        );
      }).on("error", reject);
    });
  const beforeMs = readCpuMs(processes);
  const { successes, failures } = await runRound({ inFlight, durationMs }, download);
  expectNone(failures, `downloads failed from ${name}`);
  return (1_000 * (readCpuMs(processes) - beforeMs)) / successes;
}
