import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { findProgram } from "../shared/find-program.ts";
import { repositoryRoot } from "../shared/root.ts";
import { runChecked } from "../shared/run.ts";
import type { ImageStore } from "./images.ts";

export const podmanPrograms = ["podman", "crun", "catatonit", "iptables", "ip", "docker-compose"];

/** Defines `docker compose`. It drops `--rm`, because Podman 4 never reports that removal. */
const prelude = `set -eo pipefail
docker() {
  shift
  if [ "$1 $2" = "run --rm" ]; then shift 2; set -- run "$@"; fi
  docker-compose "$@"
}`;

export interface Podman {
  /**
   * Runs a Bash script that can use `docker compose` and reach the published ports.
   * @returns its stdout.
   * @throws if one of its commands fails.
   */
  runScript(script: string, cwd: string): Promise<string>;
  close(): Promise<void>;
}

/**
 * Starts a container engine in its own network, mount and PID namespaces. Its bridges, firewall
 * rules and processes end with them, and its containers cannot reach the machine's network.
 */
export async function startPodman(images: ImageStore, directory: string): Promise<Podman> {
  const socket = join(directory, "api.sock");
  const env = {
    ...images.env,
    CONTAINERS_CONF: writeSettings(directory),
    DOCKER_HOST: `unix://${socket}`,
    DOCKER_CONFIG: directory,
    DOCKER_BUILDKIT: "0", // Podman does not serve BuildKit's API.
    BUILDAH_ISOLATION: "chroot",
    PATH: [process.env.PATH, join(repositoryRoot, ".cache/tools/bin")].join(delimiter),
  };
  const namespaces = ["--net", "--mount-proc", "--pid", "--kill-child"];
  const command = ["catatonit", "--", "bash", join(import.meta.dirname, "start-podman.sh")];
  const engine = spawn("unshare", [...namespaces, ...command], {
    env: { ...process.env, ...env },
    stdio: ["pipe", "ignore", "pipe"],
  });
  const log = text(engine.stderr);
  const exited = once(engine, "exit");
  while (!existsSync(socket)) {
    if (engine.exitCode !== null) throw new Error(`Podman did not start: ${await log}`);
    await delay(100);
  }
  return {
    async runScript(script, cwd) {
      const args = [`--target=${engine.pid}`, "--net", "bash", "-c", `${prelude}\n${script}`];
      return (await runChecked({ cwd, env }, "nsenter", args)).stdout;
    },
    async close() {
      engine.stdin.end();
      await exited;
    },
  };
}

/** Writes settings that need neither systemd nor writable cgroups, and returns their path. */
function writeSettings(directory: string): string {
  const path = join(directory, "containers.conf");
  const settings = `[containers]
cgroups = "disabled"
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
init_path = "${findProgram("catatonit")}"
[network]
network_backend = "netavark"
network_config_dir = "${directory}/networks"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "crun"
lock_type = "file"
static_dir = "${directory}/state"
tmp_dir = "${directory}/tmp"
volume_path = "${directory}/volumes"
`;
  mkdirSync(directory, { recursive: true });
  writeFileSync(path, settings);
  return path;
}
