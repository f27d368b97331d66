import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ApiServer, startApiServer } from "../api-server.ts";
import { createShell, type Shell } from "../shell.ts";

/** The address that isolate.sh gives the bridge. */
const gateway = "10.0.0.1";

/**
 * Starts a Kubernetes cluster of one machine, with its files in the working directory. Call it only
 * under isolate.sh, which also ends its processes. There is no kube-proxy, so only headless
 * services work, and there are no cgroups, so resource limits have no effect.
 * @param archives - The OCI archives to import. One must hold `localhost/pause`.
 */
export async function startKubernetes(archives: readonly string[]): Promise<Shell> {
  const server = await startApiServer(resolve());
  const shell = createShell(server);
  startContainerd();
  await server.waitUntilReady();
  for (const archive of archives) await shell(`ctr -n k8s.io images import '${archive}'`);
  const options = [`--kubeconfig=${server.kubeconfig}`, "--leader-elect=false", "--secure-port=0"];
  startDaemon("kube-controller-manager", ...options);
  startDaemon("kube-scheduler", ...options);
  startKubelet(server);
  await createVolumes(server);
  void serveDns(server);
  await shell("kubectl wait node/machine --for=create --timeout=2m");
  await shell("kubectl wait node/machine --for=condition=Ready --timeout=2m");
  return shell;
}

/** Starts a program that logs to `PROGRAM.log`. If it exits, this process fails with that log. */
function startDaemon(program: string, ...args: string[]): ChildProcess {
  const log = openSync(`${program}.log`, "w");
  return spawn(program, args, { stdio: ["ignore", log, log] }).once("exit", () => {
    throw new Error(`${program} exited:\n${readFileSync(`${program}.log`, "utf8").slice(-4_000)}`);
  });
}

function startContainerd(): void {
  const ipam = { type: "host-local", subnet: "10.0.0.0/24", gateway };
  const network = { cniVersion: "0.4.0", name: "pods", type: "bridge", bridge: "hub", ipam };
  mkdirSync("cni");
  writeFileSync("cni/pods.conf", JSON.stringify(network));
  writeFileSync("runtime", '#!/bin/sh\nexec crun --cgroup-manager=disabled "$@"\n', {
    mode: 0o755,
  });
  const settings = `version = 2
root = "${resolve("containerd")}"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:latest"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "${resolve("cni")}" }
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = { BinaryName = "${resolve("runtime")}" }
`;
  writeFileSync("containerd.toml", settings);
  startDaemon("containerd", "--config=containerd.toml");
}

function startKubelet({ kubeconfig }: ApiServer): void {
  const settings = {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: "AlwaysAllow" },
    clusterDNS: [gateway],
    clusterDomain: "cluster.local",
    resolvConf: "",
    protectKernelDefaults: true,
    makeIPTablesUtilChains: false,
    cgroupsPerQOS: false,
    enforceNodeAllocatable: [],
    failCgroupV1: false,
    failSwapOn: false,
    oomScoreAdj: 0,
    volumePluginDir: resolve("plugins"),
    // A full disk must not evict the pods, or delete images that cannot be pulled again.
    evictionHard: { "nodefs.available": "0%" },
    imageGCHighThresholdPercent: 100,
  };
  writeFileSync("kubelet.json", JSON.stringify(settings));
  const options = ["--config=kubelet.json", `--kubeconfig=${kubeconfig}`, `--node-ip=${gateway}`];
  startDaemon("kubelet", ...options, `--root-dir=${resolve("kubelet")}`);
}

/** Creates empty volumes for the claims. A released volume is never bound again. */
async function createVolumes(server: ApiServer): Promise<void> {
  const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "Exists" }];
  for (let index = 0; index < 24; index++) {
    const path = resolve(`volumes/${index}`);
    mkdirSync(`${path}/lost+found`, { recursive: true });
    const spec = {
      capacity: { storage: "10Gi" },
      accessModes: ["ReadWriteOnce", "ReadWriteMany"],
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    };
    await server.post("/api/v1/persistentvolumes", { metadata: { name: `disk-${index}` }, spec });
  }
}

interface EndpointSlice {
  readonly metadata: { readonly namespace: string; readonly labels: Record<string, string> };
  readonly endpoints:
    | { addresses: string[]; hostname?: string; conditions: { ready: boolean } }[]
    | null;
}

/** Serves the records of headless services with dnsmasq, in place of CoreDNS. */
async function serveDns(server: ApiServer): Promise<never> {
  writeFileSync("records", "");
  const options = ["--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts"];
  const zone = ["--local=/#/", `--addn-hosts=${resolve("records")}`];
  const dnsmasq = startDaemon("dnsmasq", ...options, ...zone);
  for (;;) {
    await sleep(1_000);
    const { body } = await server.get("/apis/discovery.k8s.io/v1/endpointslices");
    const slices: EndpointSlice[] = JSON.parse(body).items;
    const records = slices.flatMap(listRecords).join("");
    if (records === readFileSync("records", "utf8")) continue;
    writeFileSync("records.new", records);
    renameSync("records.new", "records");
    dnsmasq.kill("SIGHUP");
  }
}

function listRecords({ metadata: { namespace, labels }, endpoints }: EndpointSlice): string[] {
  const domain = `${labels["kubernetes.io/service-name"]}.${namespace}.svc.cluster.local`;
  return (endpoints ?? [])
    .filter(({ hostname, conditions }) => hostname !== undefined && conditions.ready)
    .map(({ hostname, addresses }) => `${addresses[0]} ${hostname}.${domain} ${domain}\n`);
}
