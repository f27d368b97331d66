import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import type { Host } from "../cluster/cluster.ts";

/** Network namespaces, one per member, on a bridge in the caller's namespace. */
export interface Network {
  readonly hosts: readonly Host[];
  /** Connects a host to the bridge, or silently drops all its packets in both directions. */
  setConnected(position: number, isConnected: boolean): void;
  close(): void;
}

/** Runs a command in a new network namespace, so that it cannot change the machine's network. */
export const isolate: readonly string[] = ["unshare", "--net"];

const addBridge = "ip link add name hub type bridge";

/** Returns the reason why {@link createNetwork} cannot work on this machine, or null if it can. */
export function checkNamespaces(): string | null {
  const probe = `${addBridge} && ip link add name near type veth peer name far && nsenter -V`;
  return findProblem([...isolate, "sh", "-c", probe]);
}

/** Runs a command. Returns why it failed, or null if it succeeded. */
export function findProblem([program = "", ...args]: readonly string[]): string | null {
  const { status, error, stderr } = spawnSync(program, args, { encoding: "utf8" });
  return status === 0 ? null : (error?.message ?? stderr.trim());
}

/** Creates `size` hosts. Call it only in a process that was started with {@link isolate}. */
export async function createNetwork(size = 3): Promise<Network> {
  // A fixed address keeps the bridge from taking that of a port, which changes in a partition.
  run(addBridge, "ip link set hub address 02:00:00:00:00:01 up", "ip link set lo up");
  run("ip address add 10.0.0.254/24 dev hub");
  // Each namespace lasts until its holder's input is closed and its member has exited.
  const holders = Array.from({ length: size }, () =>
    spawn("unshare", ["--net", "sh", "-c", "echo; exec cat"], {
      stdio: ["pipe", "pipe", "inherit"],
    }),
  );
  await Promise.all(holders.map(({ stdout }) => once(stdout, "data")));
  const hosts = holders.map(({ pid }, position): Host => {
    const ip = `10.0.0.${position + 1}`;
    const enter = `nsenter --target ${pid} --net`;
    run(
      `ip link add name port${position} type veth peer name eth0 netns ${pid}`,
      `ip link set port${position} master hub up`,
      `${enter} ip address add ${ip}/24 dev eth0`,
      `${enter} ip link set eth0 up`,
      `${enter} ip link set lo up`,
    );
    return { ip, commandPrefix: enter.split(" ") };
  });
  return {
    hosts,
    // The link stays up, so the member's kernel cannot report the partition.
    setConnected: (position, isConnected) =>
      run(`ip link set port${position} ${isConnected ? "master hub" : "nomaster"}`),
    close: () => {
      for (const { stdin } of holders) stdin.end();
    },
  };
}

function run(...commands: readonly string[]): void {
  for (const command of commands) {
    const [program = "", ...args] = command.split(" ");
    execFileSync(program, args, { stdio: "pipe" });
  }
}
