import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, fstatSync, openSync, readSync, renameSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { CliError } from "../errors.js";
import { makePrivateDirectory } from "./files.js";
import type { NodePaths } from "./layout.js";

/** The IPC message that a node sends to its parent process, if it has an IPC channel. */
export interface NodeMessage {
  readonly type: "started";
}

/** The environment variable that marks a node as a child of `octopii dev`, sharing its terminal. */
export const supervisedVariable = "OCTOPII_SUPERVISED";

/** Variables that describe one deployed node. Development nodes must not share their values. */
const deploymentVariable = /^OCTOPII_(LISTEN_ADDRESS|JOIN|DISCOVERY|CERTIFICATES|HTTP|BACKUP)/;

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
  | "down"
  | "starting"
  | "up"
  | "stopping"
  | "stopped"
  | "killed"
  | "crashed"
  | "rejected";

/** A larger log file is rotated at the next start. One old file is kept. */
const maxLogBytes = 1024 * 1024;
/** A node normally closes quickly. After this long it is considered stuck and is killed. */
const closeTimeoutMs = 10_000;
const maxLastLineBytes = 4 * 1024;

/** The process of one node in a development cluster. It can be killed and restarted. */
export class NodeProcess {
  readonly id: number;
  readonly address: string;
  readonly paths: NodePaths;
  /** The last line that the process logged before it exited. Null while it runs. */
  lastLogLine: string | null = null;
  /** Why the process exited, such as `exit code 1` or `SIGKILL`. Null while it runs. */
  exitCause: string | null = null;
  /** Called when `state` has changed. */
  onChange: (() => void) | null = null;
  readonly #program: string;
  #state: ProcessState = "down";
  #child: ChildProcess | null = null;
  #ended: Promise<void> = Promise.resolve();
  /** The state to enter on exit, if the supervisor requested the exit. */
  #intent: "stopped" | "killed" | null = null;

  /** @param program - The script that is run as `SCRIPT node --config FILE`. */
  constructor(id: number, address: string, paths: NodePaths, program: string) {
    this.id = id;
    this.address = address;
    this.paths = paths;
    this.#program = program;
  }

  get state(): ProcessState {
    return this.#state;
  }

  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  get isRunning(): boolean {
    return this.#child !== null;
  }

  /**
   * Starts the process. Resolves when the node has started.
   * @throws `OCTOPII_CLI_INVALID_INPUT` or `OCTOPII_CLI_FAILED`, with the node's last log
   *   line, if it exits first.
   */
  async start(): Promise<void> {
    if (this.#child !== null) return;
    const log = this.#openLog();
    const { size: logStart } = fstatSync(log);
    const args = [this.#program, "node", "--config", this.paths.config];
    const inherited = Object.entries(process.env).filter(
      ([name]) => !deploymentVariable.test(name),
    );
    const env = { ...Object.fromEntries(inherited), [supervisedVariable]: "1" };
    const child = spawn(process.execPath, args, {
      env,
      stdio: ["ignore", log, log, "ipc"],
      windowsHide: true,
    });
    closeSync(log);
    this.#child = child;
    this.#intent = null;
    this.lastLogLine = null;
    this.exitCause = null;
    this.#setState("starting");
    const started = new Promise<void>((resolve) => {
      child.on("message", (message: NodeMessage) => {
        if (message.type !== "started" || this.#state !== "starting") return;
        this.#setState("up");
        resolve();
      });
    });
    this.#ended = new Promise<string>((resolve) => {
      child.once("error", (error) => resolve(error.message));
      child.once("exit", (code, signal) =>
        resolve(code === null ? String(signal) : `exit code ${code}`),
      );
    }).then((by) => this.#onEnd(by, logStart));
    await Promise.race([started, this.#ended]);
    // A requested exit during startup is not an error.
    if (this.#state === "rejected" || this.#state === "crashed") throw this.#createStartError();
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
    this.#state = state;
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
    const details = { node: this.id, log: this.paths.log };
    const kind = this.#state === "rejected" ? "OCTOPII_CLI_INVALID_INPUT" : "OCTOPII_CLI_FAILED";
    return new CliError(kind, `Node ${this.id} failed to start: ${reason}`, { details });
  }
}

/** Returns the last line of a log after the byte offset `start`, or null if there is none. */
function readLastLine(path: string, start: number): string | null {
  const file = openSync(path, "r");
  try {
    const { size } = fstatSync(file);
    const from = Math.max(start, size - maxLastLineBytes);
    const bytes = Buffer.alloc(Math.max(0, size - from));
    const length = readSync(file, bytes, 0, bytes.length, from);
    return bytes.toString("utf8", 0, length).trimEnd().split("\n").at(-1) || null;
  } finally {
    closeSync(file);
  }
}
