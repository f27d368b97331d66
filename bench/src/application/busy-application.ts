import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { type Cluster, type Member, readCpuMs, stopAll } from "../cluster/cluster.ts";
import { findTitle } from "../cluster/contenders.ts";
import { type Etcd, findEtcd, startEtcdCluster } from "../cluster/etcd-cluster.ts";
import { startOctopiiCluster } from "../cluster/octopii-cluster.ts";
import { createProbedProcess, type ProbedMember } from "../cluster/probed-member.ts";
import { isContending, readSettings } from "../cluster/settings.ts";
import { takeTurns } from "../cluster/take-turns.ts";
import { createRow, median, type Row } from "../row.ts";
import { withDirectory } from "../store/cluster.ts";
import type { ApplicationProbes } from "./application-process.ts";
import type { System } from "./open-database.ts";

type Application = ProbedMember<ApplicationProbes>;
type Figures = Record<"write" | "read" | "cpu", number>;

/** A cluster with one application for each member. With Octopii, both are the same process. */
interface Deployment {
  readonly cluster: Cluster;
  readonly applications: readonly Application[];
}

const script = "../application/application-process.ts";
const listProcesses = ({ cluster, applications }: Deployment): Member[] => [
  ...new Set([...cluster.members, ...applications]),
];

async function deploy(system: System, directory: string): Promise<Deployment> {
  mkdirSync(directory);
  if (system !== "etcd") {
    const cluster = await startOctopiiCluster<ApplicationProbes>({
      directory,
      script,
      args: [system],
    });
    return { cluster, applications: cluster.members };
  }
  const cluster = await startEtcdCluster(findEtcd() as Etcd, { directory });
  const applications = await Promise.all(
    cluster.members.map(({ address }, at) =>
      createProbedProcess<ApplicationProbes>(
        script,
        { home: directory, address },
        join(directory, `application-${at}`),
        system,
      ),
    ),
  );
  for (const application of applications) application.start();
  return { cluster, applications };
}

async function measureRound(deployment: Deployment, durationMs: number): Promise<Figures> {
  const { cluster, applications } = deployment;
  const leader = await cluster.findLeader();
  const cpuBeforeMs = readCpuMs(listProcesses(deployment));
  const results = await Promise.all(
    applications.map((application, at) =>
      application.call("runRound", { durationMs, isCalling: cluster.members[at] !== leader }),
    ),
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
export async function measureBusyApplication(): Promise<Row[]> {
  const settings = readSettings({ roundMs: 2_000 });
  const etcd = isContending("etcd") ? findTitle("etcd") : null;
  const ours = ["embedded", "worker"] as const;
  const samples: Record<System, Figures[]> = { embedded: [], worker: [], etcd: [] };
  await withDirectory(async (directory) => {
    const deployments = new Map<System, Deployment>();
    try {
      for (const system of etcd === null ? ours : [...ours, "etcd" as const]) {
        const deployment = await deploy(system, join(directory, system));
        deployments.set(system, deployment);
        for (const application of deployment.applications) await application.waitUntilServing();
      }
      console.error("busy: application");
      const contenders = [...deployments.values()];
      const series = await takeTurns({ contenders, measure: measureRound }, settings);
      for (const [at, system] of [...deployments.keys()].entries())
        samples[system] = series[at] ?? [];
    } finally {
      await stopAll([...deployments.values()].flatMap(listProcesses), "SIGKILL");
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
