import type { CallOptions } from "@octopii/store";
import { toBytes } from "../client/coordination-client.ts";
import { runChange, runQuery } from "../client/requests.ts";
import { suggest } from "../command/suggest.ts";
import { describeError, isCliError } from "../errors.ts";
import { acceptFindings, formatCheck } from "../schema/format-check.ts";
import { runCheck } from "../schema/run-check.ts";
import {
  escapeText,
  formatDuration,
  formatSize,
  measureWidth,
  type Paint,
  type Tone,
  truncate,
  wrap,
} from "../terminal/text.ts";
import type { DevCluster } from "./cluster.ts";
import { deploy } from "./deploy.ts";

/** The destination of the shell's output. */
export interface ShellOutput {
  readonly paint: Paint;
  /** The maximum line width. Values are truncated to it and messages are wrapped. */
  readonly columns: () => number;
  readonly print: (lines: readonly string[]) => void;
  /** Prints the status table. */
  readonly status: () => void;
}

interface ShellCommand {
  readonly usage: string;
  readonly description: string;
  /** Receives the text that follows the name of the command. */
  readonly run: (rest: string) => unknown;
}

/** Executes the commands entered at the `octopii dev` prompt. */
export class Shell {
  /** The harm that the last check found, and all that "deploy force" has accepted. */
  readonly #harm = { found: [] as string[], accepted: [] as string[] };
  readonly #cluster: DevCluster;
  readonly #output: ShellOutput;
  readonly #signal: AbortSignal;
  readonly #commands: ReadonlyMap<string, ShellCommand>;

  /**
   * @param signal - Aborts commands that are waiting for the cluster.
   * @param schema - The module with the definition that `deploy` checks first. Default: no check.
   */
  constructor(
    cluster: DevCluster,
    output: ShellOutput,
    quit: () => void,
    signal: AbortSignal = new AbortController().signal,
    schema?: string,
  ) {
    this.#cluster = cluster;
    this.#output = output;
    this.#signal = signal;
    const keyCommands: ShellCommand[] = [
      {
        usage: "put KEY VALUE",
        description: "store a value durably on a majority of the nodes",
        run: (rest) => this.#put(rest),
      },
      {
        usage: "get KEY",
        description: "read a value (linearizable)",
        run: (rest) => this.#get(rest),
      },
      { usage: "del KEY", description: "remove a key", run: (rest) => this.#delete(rest) },
    ];
    const deployCommand: ShellCommand = {
      usage: "deploy",
      description: "restart the nodes one at a time, with the current code",
      run: (rest) =>
        rest === "saved"
          ? this.#deploySaved(schema)
          : rest === "force"
            ? this.#forceDeploy()
            : this.#deploy(schema),
    };
    const commands: ShellCommand[] = [
      ...(cluster.appUrl ? [deployCommand] : keyCommands),
      { usage: "kill N", description: "send SIGKILL to node N", run: (rest) => this.#kill(rest) },
      {
        usage: "restart N",
        description: "start node N, stopping it first if it is running",
        run: (rest) => this.#restart(rest),
      },
      { usage: "status", description: "show the status of the nodes", run: () => this.#status() },
      { usage: "help", description: "show this help", run: () => this.#help() },
      {
        usage: "quit",
        description: "stop all nodes and exit (same as Ctrl-C)",
        run: quit,
      },
    ];
    this.#commands = new Map(
      commands.map((command) => [command.usage.replace(/ .*/, ""), command]),
    );
  }

  /** Executes a line. Errors are printed, not thrown. */
  async execute(line: string): Promise<void> {
    const [, name = "", rest = ""] = /^\s*(\S*)\s*(.*?)\s*$/su.exec(line) ?? [];
    if (name === "") return;
    const command = this.#commands.get(name === "exit" ? "quit" : name);
    if (command === undefined) {
      const hint =
        suggest(name, [...this.#commands.keys()]) || '; type "help" to list the commands';
      return this.#printWarning(`Unknown command "${this.#show(name, 20)}"${hint}`);
    }
    try {
      await command.run(rest);
    } catch (error) {
      if (this.#signal.aborted)
        this.#printWarning(
          `"${name}" was aborted before the cluster responded; it may have been applied`,
        );
      else this.#printWarning(describeError(error));
    }
  }

  /**
   * Whether a line may run while another command is blocked on the cluster, which it might unblock.
   */
  static isImmediate(line: string): boolean {
    return /^\s*(kill|restart|status|help|quit|exit)\b/u.test(line);
  }

  async #put(rest: string): Promise<void> {
    const { key, value } = splitKey(rest);
    if (key === "" || value === null) return this.#printWarning("Usage: put KEY VALUE");
    const bytes = new TextEncoder().encode(value);
    const started = performance.now();
    await this.#write(key, "stored", (limits) =>
      this.#cluster.store.commands.kvPut({ key, value: bytes }, limits),
    );
    this.#printResult(`stored ${formatSize(bytes.length)} under "${this.#show(key)}"`, started);
  }

  async #get(rest: string): Promise<void> {
    const { key, value: extra } = splitKey(rest);
    if (key === "" || extra !== null) return this.#printWarning("Usage: get KEY");
    const started = performance.now();
    const signal = this.#signal;
    const entry = await runQuery(
      (limits) => this.#cluster.store.queries.kvGet(key, { ...limits, signal }),
      {},
    );
    if (entry === undefined)
      this.#printResult(`key "${this.#show(key)}" not found`, started, "warning");
    else
      this.#printResult(
        this.#show(toBytes(entry).toString(), this.#output.columns() - 14),
        started,
      );
  }

  async #delete(rest: string): Promise<void> {
    const { key, value: extra } = splitKey(rest);
    if (key === "" || extra !== null) return this.#printWarning("Usage: del KEY");
    const started = performance.now();
    const existed = await this.#write(key, "removed", (limits) =>
      this.#cluster.store.commands.kvDelete(key, limits),
    );
    this.#printResult(
      existed ? `removed "${this.#show(key)}"` : `key "${this.#show(key)}" not found`,
      started,
    );
  }

  #write<Result>(
    key: string,
    done: string,
    change: (limits: CallOptions) => Promise<Result>,
  ): Promise<Result> {
    const shown = this.#show(key);
    const signal = this.#signal;
    return runChange((limits) => change({ ...limits, signal }), {
      what: `"${shown}" was ${done}`,
      check: `get ${/\s/.test(shown) ? `"${shown}"` : shown}`,
    });
  }

  async #kill(rest: string): Promise<void> {
    const id = this.#nodeId("kill", rest);
    if (id === null) return;
    if (!this.#cluster.report().some((node) => node.id === id && node.pid !== null))
      return this.#printWarning(`Node ${id} is not running. Start it with "restart ${id}"`);
    await this.#cluster.kill(id);
  }

  async #restart(rest: string): Promise<void> {
    const id = this.#nodeId("restart", rest);
    if (id === null) return;
    await this.#cluster.stop(id);
    // Do not start a node while the cluster is closing, because nothing would stop it again.
    if (this.#signal.aborted) return;
    try {
      await this.#cluster.start(id);
    } catch (error) {
      // The status change reporter already prints why the node did not start. A second message
      // would look like a second failure.
      if (!isCliError(error) || error.details.node !== id) throw error;
    }
  }

  /**
   * Deploys after a save. The schema check needs a majority, which the last save may have ended.
   */
  #deploySaved(schema: string | undefined): Promise<void> {
    const reports = this.#cluster.report();
    const canCheck = reports.filter(({ state }) => state === "up").length * 2 > reports.length;
    this.#output.print(["  A source file has changed. Deploying…"]);
    if (schema !== undefined && !canCheck)
      this.#printWarning("Skipping the schema check, because the cluster is down");
    return this.#deploy(canCheck ? schema : undefined, "save");
  }

  /** Accepts the last check's findings, which would otherwise stop every later deploy too. */
  #forceDeploy(): Promise<void> {
    this.#harm.accepted.push(...this.#harm.found.splice(0));
    return this.#deploy(undefined);
  }

  async #deploy(schema: string | undefined, retry = 'type "deploy"'): Promise<void> {
    const started = performance.now();
    try {
      if (schema !== undefined && !(await this.#checkSchema(schema)))
        return this.#printWarning('No node was restarted. To skip the check, type "deploy force"');
      await deploy(this.#cluster, this.#signal);
      this.#printResult("deployed to all nodes", started);
    } catch (error) {
      if (this.#signal.aborted) return;
      this.#printWarning(describeError(error));
      this.#printWarning(`The deploy has stopped. Fix the cause, and ${retry} again`);
    }
  }

  /** Prints the report of `octopii schema check`, and returns whether the deploy is safe. */
  async #checkSchema(module: string): Promise<boolean> {
    const signal = this.#signal;
    const print = (line: string) => this.#output.print(wrap(`  ${line}`, this.#output.columns()));
    const backup = (path: string) => this.#cluster.client.backup(path, { signal, files: false });
    try {
      const result = await runCheck({ module, backup }, signal, (line) => print(escapeText(line)));
      const report = acceptFindings(result, this.#harm.accepted);
      this.#harm.found = result.findings.filter((one) => one.isHarmful).map(({ name }) => name);
      for (const line of formatCheck(report)) print(line);
      return report.isSafe;
    } catch (error) {
      signal.throwIfAborted();
      this.#printWarning(`Cannot check ${module}: ${escapeText(describeError(error))}`);
      return false;
    }
  }

  /** Polls the nodes first, because the last known status is stale right after a write. */
  async #status(): Promise<void> {
    await this.#cluster.refresh();
    this.#output.status();
  }

  #help(): void {
    const width = Math.max(...[...this.#commands.values()].map(({ usage }) => usage.length));
    const { paint, columns, print } = this.#output;
    const lines = [...this.#commands.values()].flatMap(({ usage, description }) => {
      const [first = "", ...more] = wrap(
        `  ${usage.padEnd(width)}  ${description}`,
        columns(),
        width + 4,
      );
      return [`  ${paint("strong", first.slice(2, 2 + width))}${first.slice(2 + width)}`, ...more];
    });
    print(lines);
  }

  #nodeId(command: string, rest: string): number | null {
    const ids = this.#cluster.members.map(({ id }) => id);
    const id = /^\d+$/.test(rest) ? Number(rest) : Number.NaN;
    if (ids.includes(id)) return id;
    this.#printWarning(
      rest === ""
        ? `Usage: ${command} N`
        : `Unknown node "${this.#show(rest)}"; the nodes are ${ids.join(", ")}`,
    );
    return null;
  }

  #show(text: string, columns = 30): string {
    return truncate(escapeText(text), columns);
  }

  #printResult(text: string, started: number, tone?: Tone): void {
    const { paint, columns, print } = this.#output;
    const took = formatDuration(performance.now() - started);
    const lines = wrap(`  ${text}`, columns());
    const hasRoom = measureWidth(lines.at(-1) ?? "") + 2 + took.length <= columns();
    const painted = tone === undefined ? lines : lines.map((line) => paint(tone, line));
    const time = paint("quiet", `  ${took}`);
    print(hasRoom ? [...painted.slice(0, -1), `${painted.at(-1)}${time}`] : [...painted, time]);
  }

  #printWarning(text: string): void {
    const { paint, columns, print } = this.#output;
    print(
      wrap(`  ${/[.?)]$/.test(text) ? text : `${text}.`}`, columns()).map((line) =>
        paint("warning", line),
      ),
    );
  }
}

/**
 * Splits the arguments into a key (the first word, or a quoted string) and a value (the rest,
 * without surrounding quotes). The key is empty if it is missing or its quote is not closed. The
 * value is null if it is missing.
 */
function splitKey(rest: string): { key: string; value: string | null } {
  const [, quote, quotedKey, word, value] =
    /^(?:(["'])(.+?)\1|([^\s"']\S*))(?:\s+(.+))?$/su.exec(rest) ?? [];
  const key = (quote === undefined ? word : quotedKey) ?? "";
  if (value === undefined) return { key, value: null };
  const quoted = /^(["'])(.*)\1$/su.exec(value)?.[2];
  return { key, value: quoted ?? value };
}
