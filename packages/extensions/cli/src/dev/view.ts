import { relative } from "node:path";
import { renderTable } from "../status/status-table.ts";
import { measureWidth, type Paint, truncate, wrap } from "../terminal/text.ts";
import type { DevCluster } from "./cluster.ts";
import { Screen, type ScreenHandlers } from "./screen.ts";
import type { ShellOutput } from "./shell.ts";
import { StatusChangeReporter } from "./status-change-reporter.ts";

/** The display of a development cluster. */
export interface View extends ShellOutput {
  /** Prints a message, wrapped to the line width. */
  readonly printMessage: (message: string) => void;
  /** Called when the state of the cluster may have changed. */
  readonly update: () => void;

  readonly close: () => void;
}

/**
 * Returns the path relative to the working directory, if it is inside it and that form is shorter.
 */
export function shortPath(path: string): string {
  const relativePath = relative(process.cwd(), path);
  return relativePath !== "" && relativePath.length < path.length && !relativePath.startsWith("..")
    ? relativePath
    : path;
}

/** Creates the view for pipes and files: one line per event, and the table only on request. */
export function createPlainView(
  cluster: () => DevCluster | null,
  output: NodeJS.WriteStream,
  paint: Paint,
): View {
  const reporter = new StatusChangeReporter(() => performance.now());
  const columns = (): number =>
    output.isTTY === true ? output.columns || 80 : Number.POSITIVE_INFINITY;
  const print = (lines: readonly string[]): void => {
    for (const line of lines) output.write(`${line}\n`);
  };
  return {
    paint,
    columns,
    print,
    printMessage: (message) => print(wrap(message, columns())),
    update: () => {
      for (const { text } of reporter.update(cluster()?.report() ?? []))
        print(formatEvent(text, columns()));
    },
    status: () => print(renderTable(cluster()?.report() ?? [], (output.columns || 81) - 1, paint)),
    close: () => undefined,
  };
}

/**
 * Creates the view for a terminal: a live table above the prompt, with events printed above the
 * table.
 */
export function createLiveView(
  cluster: () => DevCluster | null,
  input: NodeJS.ReadStream,
  output: NodeJS.WriteStream,
  paint: Paint,
  handlers: ScreenHandlers,
): View {
  const reporter = new StatusChangeReporter(() => performance.now());
  const screen = new Screen(input, output, paint, handlers);
  const print = (lines: readonly string[]): void => screen.print(lines);
  // Some terminals wrap as soon as the last column is written.
  const columns = (): number => screen.columns - 1;
  const update = (): void => {
    const reports = cluster()?.report() ?? [];
    const events = reporter.update(reports).flatMap(({ text, tone }) => {
      return formatEvent(text, columns()).map(
        (line) =>
          paint("quiet", line.slice(0, clockColumns)) + paint(tone, line.slice(clockColumns)),
      );
    });
    if (events.length > 0) screen.print(events);
    screen.show(liveBlock(cluster(), columns(), paint));
  };
  output.on("resize", update);
  return {
    paint,
    columns,
    print,
    printMessage: (message) => print(wrap(message, columns())),
    update,
    status: () => print(renderTable(cluster()?.report() ?? [], columns(), paint)),
    close: () => {
      output.off("resize", update);
      screen.close();
    },
  };
}

/** The width of the timestamp and the two spaces after it. */
const clockColumns = 10;

/** Prefixes an event with the time, and indents continuation lines past the timestamp. */
function formatEvent(text: string, columns: number): string[] {
  return wrap(`${new Date().toTimeString().slice(0, 8)}  ${text}`, columns, clockColumns);
}

/** Renders the live block: the status table and a summary line. */
function liveBlock(cluster: DevCluster | null, width: number, paint: Paint): string[] {
  if (cluster === null) return ["", paint("quiet", " starting the nodes…")];
  const reports = cluster.report();
  const up = reports.filter(({ state }) => state === "up").length;
  const state = formatLeaderState(cluster.leader(), up, reports.length, paint);
  const rest = truncate(
    ` · ${up} of ${reports.length} up · data in ${shortPath(cluster.directory)}`,
    width - measureWidth(state) - 1,
  );
  return ["", ...renderTable(reports, width, paint), "", ` ${state}${paint("quiet", rest)}`];
}

function formatLeaderState(leader: number | null, up: number, all: number, paint: Paint): string {
  if (leader !== null) return `node ${leader} is the leader`;
  if (up === 0) return "no node is up";
  return paint("warning", up * 2 > all ? "no leader yet" : "no leader: a majority is down");
}
