import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { type Cluster, findFreePort, Member, readCpuMs } from "../cluster/cluster.js";
import { findTitle, getScriptCommand } from "../cluster/contenders.js";
import { type Etcd, findEtcd, startEtcdCluster } from "../cluster/etcd-cluster.js";
import { startOctopiiCluster } from "../cluster/octopii-cluster.js";
import { isContending, readSettings } from "../cluster/settings.js";
import type { Progress } from "../load/load-cluster.js";
import { waitFor } from "../load/timing.js";
import { createRow, median, type Row } from "../row.js";
import { withDirectory } from "../store/cluster.js";
import type { ApplicationRound, Latencies } from "./application-process.js";
import type { DatabaseOptions } from "./open-database.js";

type System = DatabaseOptions["system"];
type Figures = Record<"write" | "read" | "cpu", number>;

/** A cluster with one application for each member. With Octopii, both are the same process. */
interface Deployment {
  readonly cluster: Cluster;
  readonly applications: readonly Member[];
  readonly httpPorts: readonly number[];
}

const getCommand = (options: DatabaseOptions): string[] =>
  getScriptCommand("../application/application-process.ts", JSON.stringify(options));
const listProcesses = ({ cluster, applications }: Deployment): Member[] => [
  ...new Set([...cluster.members, ...applications]),
];

async function deploy(system: System, directory: string): Promise<Deployment> {
  mkdirSync(directory);
  const httpPorts = await Promise.all(Array.from({ length: 3 }, findFreePort));
  if (system !== "etcd") {
    const cluster = await startOctopiiCluster({
      directory,
      httpPorts,
      getCommand: (home) => getCommand({ system, home }),
    });
    return { cluster, applications: cluster.members, httpPorts };
  }
  const cluster = await startEtcdCluster(findEtcd() as Etcd, { directory });
  const applications = cluster.members.map(({ address }, at) => {
    const command = getCommand({ system, home: directory, address });
    command.push("--http", String(httpPorts[at]));
    return new Member(address, command, join(directory, `application-${at}.log`));
  });
  for (const application of applications) application.start();
  return { cluster, applications, httpPorts };
}

function isReady(application: Member): boolean {
  const log = application.readLog();
  if (!application.isRunning) throw new Error(`An application exited. Its log ends with:\n${log}`);
  return log.includes("Application ready");
}

async function measureRound(deployment: Deployment, durationMs: number): Promise<Figures> {
  const { cluster, applications, httpPorts } = deployment;
  const leader = await cluster.findLeader();
  const cpuBeforeMs = readCpuMs(listProcesses(deployment));
  const results = await Promise.all(
    httpPorts.map(async (port, at) => {
      const round: ApplicationRound = { durationMs, isCalling: cluster.members[at] !== leader };
      const request = { method: "POST", body: JSON.stringify(round) };
      const response = await fetch(`http://127.0.0.1:${port}`, request).catch((cause: unknown) => {
        const log = applications[at]?.readLog();
        throw new Error(`A round failed. The application's log ends with:\n${log}`, { cause });
      });
      return (await response.json()) as Latencies;
    }),
  );
  const cpuMs = readCpuMs(listProcesses(deployment)) - cpuBeforeMs;
  const writes = results.flatMap(({ write }) => write);
  const reads = results.flatMap(({ read }) => read);
  return {
    write: median(writes),
    read: median(reads),
    cpu: cpuMs / (writes.length + reads.length),
  };
}

/** Compares an embedded node, a node on a worker thread and etcd's client in a busy application. */
export async function measureBusyApplication(progress: Progress): Promise<Row[]> {
  const { rounds, roundMs } = readSettings({ roundMs: 2_000 });
  const etcd = isContending("etcd") ? findTitle("etcd") : null;
  const ours = ["embedded", "worker"] as const;
  const samples: Record<System, Figures[]> = { embedded: [], worker: [], etcd: [] };
  await withDirectory(async (directory) => {
    const deployments = new Map<System, Deployment>();
    try {
      for (const system of etcd === null ? ours : [...ours, "etcd" as const]) {
        const deployment = await deploy(system, join(directory, system));
        deployments.set(system, deployment);
        await waitFor(async () => deployment.applications.every(isReady), 60_000);
      }
      for (let round = 1; round <= rounds; round++) {
        progress(`busy: application, round ${round} of ${rounds}`);
        for (const [system, deployment] of deployments)
          samples[system].push(await measureRound(deployment, roundMs));
      }
    } finally {
      const processes = [...deployments.values()].flatMap(listProcesses);
      await Promise.all(processes.map((member) => member.stop("SIGKILL")));
    }
  });
  return ours.flatMap((system) =>
    (["write", "read", "cpu"] as const).map((figure) =>
      createRow({
        name: `busy/application-${system}-${figure}`,
        unit: "ms",
        better: "less",
        samples: samples[system].map((one) => one[figure]),
        peer: {
          name: `etcd3 on ${etcd ?? "etcd"}`,
          samples: samples.etcd.map((one) => one[figure]),
        },
        ...(system === "worker" && figure !== "cpu" && { goalRatio: 1.25 }),
      }),
    ),
  );
}
