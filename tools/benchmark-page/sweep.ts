/** Presents the rows of `cluster-sweep` as charts and tables. */
import type { Row } from "../../bench/src/row.js";
import { type Chart, renderChart } from "./chart.js";
import {
  formatBytes,
  formatNumber,
  formatPeer,
  formatQuantity,
  formatTable,
  formatValue,
} from "./format.js";

const namePattern = /^cluster\/(tcp|quic)\/by-([a-z-]+)\/put-(\d+)B-(\d+)-in-flight\/(\w+)$/;

const axes = [
  { key: "concurrency", title: "Puts in flight", field: "inFlight", format: formatNumber },
  { key: "value-size", title: "Value size", field: "bytes", format: formatBytes },
] as const;

const figures = [
  { key: "perSecond", file: "throughput", title: "Puts per second (higher is better)" },
  { key: "p50Ms", file: "p50", title: "Median latency in ms (lower is better)" },
  { key: "p99Ms", file: "p99", title: "p99 latency in ms (lower is better)" },
] as const;

type Sample = ReturnType<typeof parseRow>;

function parseRow(row: Row) {
  const [, transport, axis, bytes, inFlight, figure] = namePattern.exec(row.name) ?? [];
  if (transport === undefined)
    throw new Error(`The cluster-sweep row "${row.name}" does not match ${namePattern}.`);
  const name = `Octopii ${transport.toUpperCase()}`;
  return { row, name, axis, figure, bytes: Number(bytes), inFlight: Number(inFlight) };
}

/** Returns Markdown blocks, and the charts that they embed by path relative to `docs`. */
export function renderSweep(rows: readonly Row[]): {
  blocks: string[];
  charts: Map<string, string>;
} {
  const blocks: string[] = [];
  const charts = new Map<string, string>();
  for (const axis of axes) {
    const onAxis = rows
      .map(parseRow)
      .filter((sample) => sample.axis === axis.key)
      .sort((a, b) => a[axis.field] - b[axis.field]);
    const [first] = onAxis;
    if (first === undefined) continue;
    const words = axis.key.replace("-", " ");
    const constant =
      axis.key === "concurrency"
        ? `values of ${formatBytes(first.bytes)}`
        : `${first.inFlight} puts in flight`;
    blocks.push(`### By ${words}`);
    for (const { key, file, title } of figures) {
      const columns = createColumns(
        onAxis.filter(({ figure }) => figure === key),
        axis.field,
      );
      const path = `images/benchmark-${file}-by-${axis.key}.svg`;
      const subtitle = `Three nodes, ${constant}, logarithmic axes`;
      const chart: Chart = {
        title,
        subtitle,
        xTitle: axis.title,
        formatX: axis.format,
        series: columns,
      };
      charts.set(path, renderChart(chart));
      const xs = [...new Set(onAxis.map((sample) => sample[axis.field]))];
      const cells = xs.map((x) => [
        axis.format(x),
        ...columns.map(({ points }) => points.find((point) => point.x === x)?.text ?? ""),
      ]);
      blocks.push(
        `![${title}, by ${words}](${path})`,
        formatTable([axis.title, ...columns.map(({ name }) => name)], cells),
      );
    }
  }
  return { blocks, charts };
}

/** Returns a series for each transport, and one for etcd if it ran. */
function createColumns(samples: readonly Sample[], field: "bytes" | "inFlight") {
  const columns = new Map<string, { x: number; y: number; text: string }[]>();
  const add = (name: string, x: number, y: number, text: string): void => {
    const others = columns.get(name)?.filter((point) => point.x !== x) ?? [];
    columns.set(name, [...others, { x, y, text }]);
  };
  for (const { name, row, [field]: x } of samples) add(name, x, row.value, formatValue(row));
  for (const { row, [field]: x } of samples)
    if (row.peer !== null && row.peerValue !== null)
      add(formatPeer(row.peer), x, row.peerValue, formatQuantity(row.peerValue, row.unit));
  return [...columns].map(([name, points]) => ({ name, points }));
}
