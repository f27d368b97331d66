import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

/** A running cluster of Octopii or etcd, with one process per member on loopback. */
export interface Cluster {
  readonly members: readonly Member[];
  /** Waits for a leader. Throws after 30 s. */
  findLeader(): Promise<Member>;
  /** Stops all members. */
  close(): Promise<void>;
}

/** The options that both kinds of cluster have. */
export interface ClusterOptions {
  /** An empty directory for data, certificates and logs. */
  readonly directory: string;
  /** Default: 3. */
  readonly size?: number | undefined;
  /** Where each member runs. Default: {@link loopback}. */
  readonly hosts?: readonly Host[] | undefined;
}

/** A member's IP address, and the command that runs a program where that address is local. */
export interface Host {
  readonly ip: string;
  readonly commandPrefix: readonly string[];
}

export const loopback: Host = { ip: "127.0.0.1", commandPrefix: [] };

const running = new Set<ChildProcess>();
process.once("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

/** One member's process. It can be restarted with the same data and address. */
export class Member {
  /** The `host:port` for clients. */
  readonly address: string;
  readonly #command: readonly string[];
  readonly #logFile: string;
  #child: ChildProcess | null = null;

  constructor(address: string, command: readonly string[], logFile: string) {
    this.address = address;
    this.#command = command;
    this.#logFile = logFile;
  }

  /** The ID of the latest process, or 0 before the first start. */
  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  get isRunning(): boolean {
    return this.#child !== null && running.has(this.#child);
  }

  /** The signal or the code with which the latest process exited, or null. */
  get exitStatus(): NodeJS.Signals | number | null {
    return this.#child?.signalCode ?? this.#child?.exitCode ?? null;
  }

  /** Spawns the process, without waiting for it to listen. */
  start(...channels: "ipc"[]): ChildProcess {
    const [program = "", ...args] = this.#command;
    const log = openSync(this.#logFile, "a");
    const child = spawn(program, args, { stdio: ["ignore", log, log, ...channels] });
    closeSync(log);
    running.add(child);
    child.once("exit", () => running.delete(child));
    this.#child = child;
    return child;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /** Sends `signal` and waits for the process to exit. */
  async stop(signal: NodeJS.Signals): Promise<void> {
    if (this.#child === null || !running.has(this.#child)) return;
    const exited = once(this.#child, "exit");
    this.signal(signal);
    await exited;
  }

  /** Returns the last lines of the process's output, without the audit records of its clients. */
  readLog(): string {
    if (this.#child === null) return "";
    const lines = readFileSync(this.#logFile, "utf8").trimEnd().split("\n");
    return lines
      .filter((line) => !line.includes(" audit=true "))
      .slice(-25)
      .join("\n");
  }
}

export async function stopAll(members: readonly Member[], signal: NodeJS.Signals): Promise<void> {
  await Promise.all(members.map((member) => member.stop(signal)));
}

/** Resolves with a child's next IPC message. Rejects if the child exits first. */
export function nextMessage<Message>(child: ChildProcess): Promise<Message> {
  return new Promise((resolve, reject) => {
    child.once("message", (message) => resolve(message as Message));
    child.once("exit", (code) => reject(new Error(`A child process exited with ${code}.`)));
  });
}

/** Returns the resident set size of a process. Needs Linux. */
export function readMemoryMiB(pid: number): number {
  return Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1_024;
}

/** Returns the CPU time of all their threads. `/proc/PID/stat` is too coarse for idle ones. */
export function readCpuMs(members: readonly Member[]): number {
  const files = members.flatMap(({ pid }) =>
    readdirSync(`/proc/${pid}/task`).map((thread) => `/proc/${pid}/task/${thread}/schedstat`),
  );
  return files.reduce((ns, file) => ns + Number.parseInt(readFileSync(file, "utf8"), 10), 0) / 1e6;
}

/** Polls `find` until it returns the leader. After 30 s, stops the members and throws. */
export async function waitForLeader<One extends Member>(
  members: readonly One[],
  find: () => Promise<One | undefined>,
): Promise<One> {
  for (const end = performance.now() + 30_000; performance.now() < end; await sleep(50)) {
    const leader = await find();
    if (leader !== undefined) return leader;
  }
  await stopAll(members, "SIGKILL");
  const logs = members.map((member) => member.readLog()).join("\n");
  throw new Error(`The cluster did not elect a leader within 30 s. Its logs end with:\n${logs}`);
}

// Below the ephemeral range, so that no outgoing connection takes the port of a stopped member.
// Above 10080, which `fetch` blocks.
let nextPort = 10_100 + Math.floor(Math.random() * 3_000);

/** Returns a TCP port that is free on loopback and that no earlier call returned. */
export async function findFreePort(): Promise<number> {
  for (;;) {
    const port = nextPort++;
    const server = createServer().listen(port, "127.0.0.1");
    try {
      await once(server, "listening");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") continue;
      throw error;
    }
    await once(server.close(), "close");
    return port;
  }
}

/** Returns the host's address with a port of {@link findFreePort}. */
export async function findFreeAddress({ ip }: Host = loopback): Promise<string> {
  return `${ip}:${await findFreePort()}`;
}
