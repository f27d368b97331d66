import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, fstatSync, openSync, readSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { StringDecoder } from "node:string_decoder";
import type { Client, Member, NodeStatus } from "@octopii/core";
import { renameSync } from "@octopii/system";
import { type NodeMessage, supervisedVariable } from "../command/interruption.ts";
import { type ClientConfig, connect } from "../config/client-config.ts";
import { CliError } from "../errors.ts";
import { makePrivateDirectory } from "../files/files.ts";
import type { NodePaths } from "./layout.ts";

/** How to run an application's script as one node. */
export interface AppLaunch {
  /** The arguments of the Node.js executable. */
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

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

/** The state of a node as its supervisor sees it. */
export interface NodeReport {
  readonly id: number;
  readonly address: string;
  readonly state: ProcessState;
  /** Null if the node is not running. */
  readonly pid: number | null;
  /** The result of the last poll. Null if the node did not respond or is not running. */
  readonly status: NodeStatus | null;
  /** The last line of its log, once its process has exited. */
  readonly lastLogLine: string | null;
  /** Why its process exited, such as `exit code 1` or `SIGKILL`. */
  readonly exitCause: string | null;
  /** The path of its log file. */
  readonly log: string;
}

/** The polling interval. Frequent enough for a live display. */
const intervalMs = 200;
/**
 * A local node normally responds within milliseconds. After this long it is shown as unresponsive.
 */
const responseTimeoutMs = 1_000;

/** A larger log file is rotated at the next start. One old file is kept. */
const maxLogBytes = 1024 * 1024;
/** A node normally closes quickly. After this long it is considered stuck and is killed. */
export const closeTimeoutMs = 10_000;
const slowStartMs = 20_000;

/** What all nodes of a development cluster share. */
export interface Supervisor {
  readonly clientConfig: ClientConfig;
  /** Called when the state or the status of a node may have changed. */
  readonly onChange: () => void;
  /** Called with each line that a node logs. */
  readonly onOutput: ((id: number, line: string) => void) | undefined;
}

/**
 * The process of one node in a development cluster. It can be killed and restarted, and its status
 * is polled while it runs.
 */
export class NodeProcess {
  readonly id: number;
  readonly #address: string;
  readonly #paths: NodePaths;
  readonly #program: string | AppLaunch;
  readonly #supervisor: Supervisor;
  #state: ProcessState = "down";
  #status: NodeStatus | null = null;
  #lastLogLine: string | null = null;
  #exitCause: string | null = null;
  #onStarted: () => void = () => undefined;
  #child: ChildProcess | null = null;
  #ended: Promise<void> = Promise.resolve();
  /** The state to enter on exit, if the supervisor requested the exit. */
  #intent: "stopped" | "killed" | null = null;
  /**
   * Replaced on each restart, because the old client would wait on its connection to the dead
   * process.
   */
  #client: Promise<Client> | null = null;
  #pollTimer: NodeJS.Timeout | undefined;

  /** @param program - The script that is run as `SCRIPT node --config FILE`, or an application. */
  constructor(
    { id, address }: Member,
    paths: NodePaths,
    program: string | AppLaunch,
    supervisor: Supervisor,
  ) {
    this.id = id;
    this.#address = address;
    this.#paths = paths;
    this.#program = program;
    this.#supervisor = supervisor;
  }

  report(): NodeReport {
    return {
      id: this.id,
      address: this.#address,
      state: this.#state,
      pid: this.#child?.pid ?? null,
      status: this.#status,
      lastLogLine: this.#lastLogLine,
      exitCause: this.#exitCause,
      log: this.#paths.log,
    };
  }

  /** Polls the node now. Resolves when it responds or the request times out. */
  async refresh(): Promise<void> {
    const client = this.#client;
    if (client === null) return;
    const status = await client
      .then((opened) => opened.status(this.#address, { timeoutMs: responseTimeoutMs }))
      .catch(() => null);
    if (this.#client !== client) return;
    this.#status = status;
    if (status !== null && status.role !== "stopped") this.#markStarted();
    this.#supervisor.onChange();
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
    const program = this.#program;
    const isApp = typeof program !== "string";
    const { args, env: own } = isApp
      ? program
      : { args: [program, "node", "--config", this.#paths.config], env: {} };
    const inherited = Object.entries(process.env).filter(
      ([name]) => !deploymentVariable.test(name),
    );
    const supervised = { [supervisedVariable]: "1", OCTOPII_SUPERVISED_RELEASE: String(release) };
    const defaults = { OCTOPII_REVEAL_ERRORS: "true" };
    const env = { ...defaults, ...Object.fromEntries(inherited), ...own, ...supervised };
    const child = spawn(process.execPath, args, {
      env,
      stdio: ["ignore", log, log, "ipc"],
      // Give an application its own process group. Otherwise Ctrl-C in the terminal would end it
      // directly, and the supervisor would report a crash.
      detached: isApp,
      windowsHide: true,
    });
    closeSync(log);
    const onOutput = (line: string): void => this.#supervisor.onOutput?.(this.id, line);
    const stopFollowing = followLog(this.#paths.log, logStart, onOutput);
    this.#child = child;
    this.#intent = null;
    this.#lastLogLine = null;
    this.#exitCause = null;
    // A script sends no `started` message, so only its status shows that it is up.
    if (isApp) this.#startPolling();
    this.#setState("starting");
    const started = new Promise<void>((resolve) => {
      this.#onStarted = resolve;
    });
    child.on(
      "message",
      (message: NodeMessage) => message.type === "started" && this.#markStarted(),
    );
    this.#ended = new Promise<string>((resolve) => {
      child.once("error", (error) => resolve(error.message));
      child.once("exit", (code, signal) =>
        resolve(code === null ? String(signal) : `exit code ${code}`),
      );
    }).then((by) => {
      if (isApp) killGroup(child);
      this.#lastLogLine = stopFollowing();
      this.#onEnd(by);
    });
    const hint = `octopii dev is still waiting for this script to start a node on ${this.#address}.`;
    const slow = setTimeout(() => onOutput(hint), slowStartMs);
    await Promise.race([started, this.#ended]);
    clearTimeout(slow);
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

  #markStarted(): void {
    if (this.#state !== "starting") return;
    if (this.#client === null) this.#startPolling();
    this.#setState("up");
    this.#onStarted();
  }

  #setState(state: ProcessState): void {
    this.#state = state;
    this.#supervisor.onChange();
  }

  #startPolling(): void {
    const client = connect({ ...this.#supervisor.clientConfig, addresses: [this.#address] });
    this.#client = client;
    const poll = async (): Promise<void> => {
      await this.refresh();
      if (this.#client === client) this.#pollTimer = setTimeout(() => void poll(), intervalMs);
    };
    void poll();
  }

  #openLog(): number {
    const { log } = this.#paths;
    makePrivateDirectory(dirname(log));
    if ((statSync(log, { throwIfNoEntry: false })?.size ?? 0) > maxLogBytes)
      renameSync(log, `${log}.old`);
    return openSync(log, "a");
  }

  #onEnd(by: string): void {
    this.#client?.then((opened) => opened.close()).catch(() => undefined);
    clearTimeout(this.#pollTimer);
    this.#client = null;
    this.#status = null;
    this.#child = null;
    this.#exitCause = by;
    // A node that did not close in time counts as killed, not as stopped.
    const intended = this.#intent === "stopped" && by === "SIGKILL" ? "killed" : this.#intent;
    this.#setState(intended ?? (by === "exit code 2" ? "rejected" : "crashed"));
  }

  #createStartError(): CliError {
    const reason =
      this.#lastLogLine?.replace(/^octopii: /, "") ??
      `its process exited (${this.#exitCause}). See ${this.#paths.log}.`;
    const remedy =
      this.#state === "rejected" ? " If old data is the cause, --fresh deletes it." : "";
    const details = { node: this.id, log: this.#paths.log };
    const kind = this.#state === "rejected" ? "OCTOPII_CLI_INVALID_INPUT" : "OCTOPII_CLI_FAILED";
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

const logPollMs = 100;

/**
 * Reports each line that is appended to a log after the byte offset `start`.
 * @returns A function that reports the remaining lines, stops, and returns the last line, or null
 *   if there is none. After an uncaught exception, the last line is the version of Node.js, so it
 *   returns the error's message.
 */
function followLog(
  path: string,
  start: number,
  onLine: (line: string) => void,
): () => string | null {
  const file = openSync(path, "r");
  const bytes = Buffer.alloc(64 * 1024);
  const decoder = new StringDecoder();
  let position = start;
  let partial = "";
  let last: string | null = null;
  let lastError: string | undefined;
  const report = (line: string): void => {
    if (/^\w*Error\b.*: /.test(line)) lastError = line;
    last = line.trimEnd() || last;
    onLine(line);
  };
  const read = (): void => {
    const length = readSync(file, bytes, 0, bytes.length, position);
    position += length;
    const lines = (partial + decoder.write(bytes.subarray(0, length))).split("\n");
    partial = lines.pop() ?? "";
    for (const line of lines) report(line);
  };
  const timer = setInterval(read, logPollMs);
  return () => {
    clearInterval(timer);
    for (let before = -1; before !== position; read()) before = position;
    if (partial !== "") report(partial);
    closeSync(file);
    return last?.startsWith("Node.js v") ? (lastError ?? last) : last;
  };
}
