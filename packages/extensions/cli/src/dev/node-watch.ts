import type { Client, NodeStatus } from "@octopii/core";
import { type ClientConfig, connect } from "../config/client-config.js";
import type { NodeProcess, ProcessState } from "./node-process.js";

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

/** Polls the status of a node while its process is running. */
export class NodeWatch {
  readonly process: NodeProcess;
  readonly #clientConfig: ClientConfig;
  readonly #onChange: () => void;
  #status: NodeStatus | null = null;
  /**
   * Replaced on each restart, because the old client would wait on its connection to the dead
   * process.
   */
  #client: Promise<Client> | null = null;
  #timer: NodeJS.Timeout | undefined;

  constructor(process: NodeProcess, clientConfig: ClientConfig, onChange: () => void) {
    this.process = process;
    this.#clientConfig = clientConfig;
    this.#onChange = onChange;
    process.onChange = () => this.#processChanged();
  }

  report(): NodeReport {
    const { id, address, state, pid, lastLogLine, exitCause, paths } = this.process;
    return {
      id,
      address,
      state,
      pid,
      status: this.#status,
      lastLogLine,
      exitCause,
      log: paths.log,
    };
  }

  /** Polls the node now. Resolves when it responds or the request times out. */
  async refresh(): Promise<void> {
    const client = this.#client;
    if (client === null) return;
    const status = await client
      .then((opened) => opened.status(this.process.address, { timeoutMs: responseTimeoutMs }))
      .catch(() => null);
    if (this.#client !== client) return;
    this.#status = status;
    if (status !== null && status.role !== "stopped") this.process.markStarted();
    this.#onChange();
  }

  /** Stops the process and the polling. */
  async close(): Promise<void> {
    await this.process.stop();
    await this.#disconnect();
  }

  #processChanged(): void {
    const { state, isRunning, isApp } = this.process;
    if ((state === "up" || (state === "starting" && isApp)) && this.#client === null)
      this.#connect();
    if (!isRunning) this.#disconnect().catch(() => undefined);
    this.#onChange();
  }

  #connect(): void {
    const client = connect({ ...this.#clientConfig, addresses: [this.process.address] });
    this.#client = client;
    const poll = async (): Promise<void> => {
      await this.refresh();
      if (this.#client === client) this.#timer = setTimeout(() => void poll(), intervalMs);
    };
    void poll();
  }

  async #disconnect(): Promise<void> {
    const client = this.#client;
    this.#client = null;
    this.#status = null;
    clearTimeout(this.#timer);
    await client?.then((opened) => opened.close());
  }
}
