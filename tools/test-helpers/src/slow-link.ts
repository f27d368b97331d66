import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { TestContext } from "vitest";

/** The properties of a link, which are the same in both directions. */
export interface LinkShape {
  readonly roundTripMs: number;
  readonly bitsPerSecond: number;
}

/** The links on which every part must work with its default options. */
export const slowLinks = {
  "700 ms": { roundTripMs: 700, bitsPerSecond: 20_000_000 },
  "1 Mbit/s": { roundTripMs: 40, bitsPerSecond: 1_000_000 },
} as const satisfies Record<string, LinkShape>;

/** A network namespace at one end of a link. Traffic within it is not slowed. */
export interface LinkEnd {
  /** Its IP address. Every port is free. */
  readonly host: string;
  /** Runs a TypeScript file here, with an IPC channel. The process ends with the test. */
  fork(script: URL, ...args: string[]): ChildProcess;
  /** Returns the bytes that this end has sent over the link, including packet headers. */
  getSentBytes(): number;
}

const ip = (...args: string[]): string => execFileSync("ip", args, { encoding: "utf8" });

/** Resolves with the next IPC message of `child`. Rejects if the process exits first. */
export function receiveMessage<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const onExit = (code: number | null): void =>
      reject(new Error(`${child.spawnargs.join(" ")} exited with code ${code}.`));
    child.once("exit", onExit);
    child.once("message", (message) => {
      child.off("exit", onExit);
      resolve(message as T);
    });
  });
}

/**
 * Creates two network namespaces with a slow link between them, and removes them after the test.
 * The kernel limits the rate, with a queue of 100 ms. Skips the test if the machine cannot do that.
 */
export async function createSlowLink(
  { roundTripMs, bitsPerSecond }: LinkShape,
  { skip, onTestFinished }: Pick<TestContext, "skip" | "onTestFinished">,
): Promise<{ readonly near: LinkEnd; readonly far: LinkEnd }> {
  const trial = spawnSync("unshare", ["-n", "tc", "qdisc", "show"]);
  const isSupported = trial.status === 0 && existsSync("/dev/net/tun");
  skip(!isSupported, "A slow link needs Linux, root, iproute2 and /dev/net/tun.");
  const namespaces = [`octopii-${randomUUID()}`, `octopii-${randomUUID()}`] as const;
  const children: ChildProcess[] = [];
  onTestFinished(() => {
    for (const child of children) child.kill("SIGKILL");
    for (const namespace of namespaces) spawnSync("ip", ["netns", "del", namespace]);
  });
  const fork = (program: string, prefix: string[], script: URL, args: string[]): ChildProcess => {
    const node = [process.execPath, fileURLToPath(script), ...args];
    const child = spawn(program, [...prefix, ...node], { stdio: ["ignore", 1, 2, "ipc"] });
    children.push(child);
    return child;
  };
  const createEnd = (namespace: string, host: string): LinkEnd => {
    const inside = ["netns", "exec", namespace];
    const shaping = ["rate", `${bitsPerSecond}bit`, "burst", "16k", "latency", "100ms"];
    ip("-n", namespace, "addr", "add", `${host}/24`, "dev", "slow");
    for (const device of ["lo", "slow"]) ip("-n", namespace, "link", "set", device, "up");
    ip(...inside, "tc", "qdisc", "add", "dev", "slow", "root", "tbf", ...shaping);
    return {
      host,
      fork: (script, ...args) => fork("ip", inside, script, args),
      getSentBytes: () => Number(ip(...inside, "cat", "/sys/class/net/slow/statistics/tx_bytes")),
    };
  };
  for (const namespace of namespaces) ip("netns", "add", namespace);
  const relay = new URL("./slow-link-relay.ts", import.meta.url);
  await receiveMessage(fork("unshare", ["-n"], relay, [String(roundTripMs / 2), ...namespaces]));
  return {
    near: createEnd(namespaces[0], "10.214.0.1"),
    far: createEnd(namespaces[1], "10.214.0.2"),
  };
}
