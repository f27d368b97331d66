import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, fstatSync, openSync, readSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { renameSync } from "@octopii/system";
import { CliError } from "../errors.js";
import { makePrivateDirectory } from "../files/files.js";
import type { NodePaths } from "./layout.js";

/** How to run an application's script as one node. */
export interface AppLaunch {
  /** The arguments of the Node.js executable. */
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** The IPC message that a node sends to its parent process, if it has an IPC channel. */
export interface NodeMessage {
  readonly type: "started";
}

/** The environment variable that marks a node as a child of `octopii dev`, sharing its terminal. */
export const supervisedVariable = "OCTOPII_SUPERVISED";

/**
 * The variables that development nodes do not inherit. They configure a single deployed node, and
 * would give all nodes the same address, certificates or backup directory, or production's secret.
 */
const deploymentVariable =
  /^OCTOPII_(LISTEN_ADDRESS|JOIN|DISCOVERY|SECRET|CERTIFICATES|HTTP|BACKUP)/;

/**
 * The state of a node's process.
 *
 * With a running process:
 * - `starting`: the node is replaying its log.
 * - `up`: the node has started.
 * - `stopping`: the node was sent SIGTERM.
 *
 * Without a process:
 * - `down`: the node has not been started yet.
 * - `stopped`: it shut down on request.
 * - `killed`: the supervisor sent it SIGKILL.
 * - `crashed`: it exited unexpectedly.
 * - `rejected`: it rejected its configuration or data directory (exit code 2).
 */
export type ProcessState =
  "down" | "starting" | "up" | "stopping" | "stopped" | "killed" | "crashed" | "rejected";

/** A larger log file is rotated at the next start. One old file is kept. */
const maxLogBytes = 1024 * 1024;
/** A node normally closes quickly. After this long it is considered stuck and is killed. */
export const closeTimeoutMs = 10_000;
const slowStartMs = 20_000;
const maxLastLineBytes = 16 * 1024;

/** The process of one node in a development cluster. It can be killed and restarted. */
export class NodeProcess {
  readonly id: number;
  readonly address: string;
  readonly paths: NodePaths;
  state: ProcessState = "down";
  /** The last line that the process logged before it exited. Null while it runs. */
  lastLogLine: string | null = null;
  /** Why the process exited, such as `exit code 1` or `SIGKILL`. Null while it runs. */
  exitCause: string | null = null;
  /** Called when `state` has changed. */
  onChange: (() => void) | null = null;
  /** Called with each line that the process logs. */
  onOutput: ((line: string) => void) | null = null;
  readonly #program: string | AppLaunch;
  #onStarted: () => void = () => undefined;
  #child: ChildProcess | null = null;
  #ended: Promise<void> = Promise.resolve();
  /** The state to enter on exit, if the supervisor requested the exit. */
  #intent: "stopped" | "killed" | null = null;

  /** @param program - The script that is run as `SCRIPT node --config FILE`, or an application. */
  constructor(id: number, address: string, paths: NodePaths, program: string | AppLaunch) {
    this.id = id;
    this.address = address;
    this.paths = paths;
    this.#program = program;
  }

  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  get isRunning(): boolean {
    return this.#child !== null;
  }

  /**
   * Whether the process runs the user's script instead of `octopii node`. A script sends no
   * `started` message, so `NodeWatch` polls its status and calls {@link markStarted}.
   */
  get isApp(): boolean {
    return typeof this.#program !== "string";
  }

  /** Records that a starting node is up. */
  markStarted(): void {
    if (this.state !== "starting") return;
    this.#setState("up");
    this.#onStarted();
  }

  /**
   * Starts the process. Resolves when the node has started.
   * @param release - For an application whose definition has none.
   * @throws `OCTOPII_CLI_INVALID_INPUT` or `OCTOPII_CLI_FAILED`, with the node's last log
   *   line, if it exits first.
   */
  async start(release: number): Promise<void> {
    if (this.#child !== null) return;
    const log = this.#openLog();
    const { size: logStart } = fstatSync(log);
    const { args, env: own } =
      typeof this.#program === "string"
        ? {
            args: [this.#program, "node", "--config", this.paths.config],
            env: {},
          }
        : this.#program;
    const inherited = Object.entries(process.env).filter(
      ([name]) => !deploymentVariable.test(name),
    );
    const supervised = { [supervisedVariable]: "1", OCTOPII_SUPERVISED_RELEASE: String(release) };
    const env = { ...Object.fromEntries(inherited), ...own, ...supervised };
    const child = spawn(process.execPath, args, {
      env,
      stdio: ["ignore", log, log, "ipc"],
      // Give an application its own process group. Otherwise Ctrl-C in the terminal would end it
      // directly, and the supervisor would report a crash.
      detached: this.isApp,
      windowsHide: true,
    });
    closeSync(log);
    const stopFollowing = this.onOutput && followLog(this.paths.log, logStart, this.onOutput);
    this.#child = child;
    this.#intent = null;
    this.lastLogLine = null;
    this.exitCause = null;
    this.#setState("starting");
    const started = new Promise<void>((resolve) => {
      this.#onStarted = resolve;
    });
    child.on("message", (message: NodeMessage) => message.type === "started" && this.markStarted());
    this.#ended = new Promise<string>((resolve) => {
      child.once("error", (error) => resolve(error.message));
      child.once("exit", (code, signal) =>
        resolve(code === null ? String(signal) : `exit code ${code}`),
      );
    }).then((by) => {
      if (this.isApp) killGroup(child);
      stopFollowing?.();
      this.#onEnd(by, logStart);
    });
    const hint = `octopii dev is still waiting for this script to start a node on ${this.address}.`;
    const slow = setTimeout(() => this.onOutput?.(hint), slowStartMs);
    await Promise.race([started, this.#ended]);
    clearTimeout(slow);
    // A requested exit during startup is not an error.
    if (this.state === "rejected" || this.state === "crashed") throw this.#createStartError();
  }

  /** Sends SIGKILL. Resolves when the process has exited. */
  async kill(): Promise<void> {
    if (this.#child === null) return;
    this.#intent = "killed";
    this.#child.kill("SIGKILL");
    await this.#ended;
  }

  /** Sends SIGTERM, followed by SIGKILL after a timeout. Resolves when the process has exited. */
  async stop(): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    if (this.#intent === null) {
      this.#intent = "stopped";
      this.#setState("stopping");
      child.kill("SIGTERM");
    }
    const stuck = setTimeout(() => child.kill("SIGKILL"), closeTimeoutMs);
    await this.#ended;
    clearTimeout(stuck);
  }

  #setState(state: ProcessState): void {
    this.state = state;
    this.onChange?.();
  }

  #openLog(): number {
    const { log } = this.paths;
    makePrivateDirectory(dirname(log));
    if ((statSync(log, { throwIfNoEntry: false })?.size ?? 0) > maxLogBytes)
      renameSync(log, `${log}.old`);
    return openSync(log, "a");
  }

  #onEnd(by: string, logStart: number): void {
    this.#child = null;
    this.exitCause = by;
    this.lastLogLine = readLastLine(this.paths.log, logStart);
    // A node that did not close in time counts as killed, not as stopped.
    const intended = this.#intent === "stopped" && by === "SIGKILL" ? "killed" : this.#intent;
    this.#setState(intended ?? (by === "exit code 2" ? "rejected" : "crashed"));
  }

  #createStartError(): CliError {
    const reason =
      this.lastLogLine?.replace(/^octopii: /, "") ??
      `its process exited (${this.exitCause}). See ${this.paths.log}.`;
    const remedy =
      this.state === "rejected" ? " If old data is the cause, --fresh deletes it." : "";
    const details = { node: this.id, log: this.paths.log };
    const kind = this.state === "rejected" ? "OCTOPII_CLI_INVALID_INPUT" : "OCTOPII_CLI_FAILED";
    return new CliError(kind, `Node ${this.id} failed to start: ${reason}${remedy}`, { details });
  }
}

/**
 * Kills the child processes that an application has left running. They are in the application's
 * process group, so Ctrl-C in the terminal does not reach them.
 */
function killGroup({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) process.kill(-pid, "SIGKILL");
  } catch {
    // The group is empty, or the platform has no process groups.
  }
}

/**
 * Returns the last line of a log after the byte offset `start`, or null if there is none. After an
 * uncaught exception, the last line is the version of Node.js, so it returns the error's message.
 */
function readLastLine(path: string, start: number): string | null {
  const file = openSync(path, "r");
  try {
    const { size } = fstatSync(file);
    const from = Math.max(start, size - maxLastLineBytes);
    const bytes = Buffer.alloc(Math.max(0, size - from));
    const length = readSync(file, bytes, 0, bytes.length, from);
    const lines = bytes.toString("utf8", 0, length).trimEnd().split("\n");
    const last = lines.at(-1) || null;
    if (!last?.startsWith("Node.js v")) return last;
    return lines.findLast((line) => /^\w*Error\b.*: /.test(line)) ?? last;
  } finally {
    closeSync(file);
  }
}

const logPollMs = 100;

/**
 * Reports each line that is appended to a log after the byte offset `start`.
 * @returns A function that reports the remaining lines and stops.
 */
function followLog(path: string, start: number, onLine: (line: string) => void): () => void {
  const file = openSync(path, "r");
  const bytes = Buffer.alloc(64 * 1024);
  const decoder = new StringDecoder();
  let position = start;
  let partial = "";
  const read = (): void => {
    const length = readSync(file, bytes, 0, bytes.length, position);
    position += length;
    const lines = (partial + decoder.write(bytes.subarray(0, length))).split("\n");
    partial = lines.pop() ?? "";
    for (const line of lines) onLine(line);
  };
  const timer = setInterval(read, logPollMs);
  return () => {
    clearInterval(timer);
    for (let before = -1; before !== position; read()) before = position;
    if (partial !== "") onLine(partial);
    closeSync(file);
  };
}
