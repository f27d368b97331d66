import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { repositoryRoot } from "../shared/root.js";
import { type Probe, renderChart, type SecretVolume } from "./manifest.js";

export const { Service: service, StatefulSet: statefulSet } = renderChart("octopii", {
  image: "octopii",
  cluster: "shop",
  certificates: { secretName: "octopii-tls" },
});

const namespace = "shop";
const { spec } = statefulSet.spec.template;
const [container] = spec.containers;

/** The DNS name of the headless service. */
export const domain: string = `${statefulSet.spec.serviceName}.${namespace}.svc.cluster.local`;
/** The address of the bridge, at which the DNS server listens. */
export const gateway = "10.0.0.254";
export const resolvConf: string = `search ${namespace}.svc.cluster.local svc.cluster.local cluster.local
nameserver ${gateway}
options ndots:5
`;

/**
 * One run of the StatefulSet's container. Its volume is `volumes/NAME` in the working directory.
 */
export interface Pod {
  readonly name: string;
  readonly ip: string;
  /** Resolves with the exit code. */
  wait(): Promise<number | null>;
  /** Whether the probe succeeds. Rejects if the container has exited. */
  probe(kind: "livenessProbe" | "readinessProbe"): Promise<boolean>;
  /** Sends SIGTERM, and SIGKILL after the grace period. Resolves with the exit code. */
  terminate(): Promise<number | null>;
}

export function runCommands(...commands: readonly string[]): void {
  for (const command of commands) {
    const [program = "", ...args] = command.split(" ");
    execFileSync(program, args, { stdio: "pipe" });
  }
}

/**
 * Starts a pod on the bridge `hub`.
 * @param host - The last number of its IP address.
 * @param args - The arguments of `octopii`. Default: those of the image.
 */
export async function startPod(
  name: string,
  host: number,
  args: readonly string[] = ["node"],
): Promise<Pod> {
  const ip = `10.0.0.${host}`;
  const { runAsUser, runAsGroup } = spec.securityContext;
  const child = spawn(
    "unshare",
    [
      ...["--net", "--uts", "--mount", "--pid", "--fork"],
      join(import.meta.dirname, "start-pod.sh"),
      ...[createRoot(name, ip), name, `${runAsUser}:${runAsGroup}`],
      ...["env", "-i", "PATH=/node/bin", `HOSTNAME=${name}`, ...listVariables(name)],
      ...["node", "/checkout/packages/extensions/cli/dist/main.js", ...args],
    ],
    // Linux divides a busy CPU between sessions. Like a container, each pod has its own.
    { stdio: ["pipe", "pipe", "inherit"], detached: true },
  );
  const exited = once(child, "exit");
  const pid = Number(String(await once(child.stdout, "data")));
  runCommands(
    `ip link add name port${host} type veth peer name eth0 netns ${pid}`,
    `ip link set port${host} master hub up`,
  );
  child.stdin.end(`${ip}\n`);
  return {
    name,
    ip,
    wait: () => exited.then(() => child.exitCode),
    async probe(kind) {
      if (child.exitCode !== null) throw new Error(`${name} exited with ${child.exitCode}.`);
      return await sendProbe(ip, container[kind]).catch(() => false);
    },
    async terminate() {
      process.kill(pid, "SIGTERM");
      const graceMs = spec.terminationGracePeriodSeconds * 1_000;
      const timer = setTimeout(() => process.kill(pid, "SIGKILL"), graceMs);
      await exited;
      clearTimeout(timer);
      return child.exitCode;
    },
  };
}

async function sendProbe(ip: string, { httpGet }: Probe): Promise<boolean> {
  const port = container.ports.find(({ name }) => name === httpGet.port)?.containerPort;
  const signal = AbortSignal.timeout(2_000);
  const response = await fetch(`http://${ip}:${port}${httpGet.path}`, { signal });
  await response.text();
  return response.ok;
}

/** Returns the container's `NAME=VALUE` pairs, with field references and `$(NAME)` expanded. */
function listVariables(podName: string): string[] {
  const fields: Record<string, string> = { "metadata.name": podName };
  const values = new Map<string, string | undefined>();
  for (const { name, value, valueFrom } of container.env) {
    const expanded = value?.replace(/\$\((\w+)\)/g, (match, other) => values.get(other) ?? match);
    values.set(name, expanded ?? fields[valueFrom?.fieldRef.fieldPath ?? ""]);
  }
  return [...values].map(([name, value]) => `${name}=${value}`);
}

/**
 * Creates the pod's root directory and its list of mounts. The checkout stands in for the image.
 */
function createRoot(name: string, ip: string): string {
  const root = `roots/${ip}`;
  const libraries = ["/bin", "/lib", "/lib64", "/usr"].filter((path) => existsSync(path));
  const mounts = [
    [container.securityContext.readOnlyRootFilesystem ? "ro" : "rw", "/", root],
    ...libraries.map((path) => ["ro", path, path]),
    ["ro", "/node", dirname(dirname(process.execPath))],
    ["ro", "/checkout/packages", join(repositoryRoot, "packages")],
    ["ro", "/checkout/node_modules", join(repositoryRoot, "node_modules")],
    ...container.volumeMounts.map(({ name: volumeName, mountPath }) => {
      const { secret, emptyDir } = spec.volumes.find((one) => one.name === volumeName) ?? {};
      if (emptyDir !== undefined) return ["rw", mountPath, claimVolume(`${ip}-${volumeName}`)];
      return secret === undefined
        ? ["rw", mountPath, claimVolume(name)]
        : ["ro", mountPath, projectSecret(secret, `${root}-${volumeName}`)];
    }),
  ];
  for (const target of ["/dev", "/etc", "/proc", ...mounts.map(([, path = ""]) => path)])
    mkdirSync(join(root, target), { recursive: true });
  writeFileSync(join(root, "etc/resolv.conf"), resolvConf);
  writeFileSync(join(root, "etc/hosts"), `127.0.0.1 localhost\n${ip} ${name}.${domain} ${name}\n`);
  writeFileSync(`${root}.mounts`, mounts.map((mount) => `${mount.join(" ")}\n`).join(""));
  return root;
}

function claimVolume(name: string): string {
  const path = `volumes/${name}`;
  mkdirSync(join(path, "lost+found"), { recursive: true });
  chownSync(path, 0, spec.securityContext.fsGroup);
  chmodSync(path, 0o2775);
  return path;
}

/** Mirrors the directory named after a secret, with the kubelet's links, owner and modes. */
function projectSecret({ secretName, defaultMode }: SecretVolume, volume: string): string {
  for (const key of readdirSync(secretName)) {
    const file = join(volume, "..data", key);
    cpSync(join(secretName, key), file);
    chownSync(file, 0, spec.securityContext.fsGroup);
    chmodSync(file, defaultMode);
    symlinkSync(join("..data", key), join(volume, key));
  }
  return volume;
}
