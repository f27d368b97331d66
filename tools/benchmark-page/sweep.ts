import type { Row } from "../../bench/src/row.js";
import { renderChart } from "./chart.js";
import { formatNumber, formatPeer } from "./format.js";

/** Returns an SVG chart of the throughput of `cluster-sweep` by the number of puts in flight. */
export function renderSweep(rows: readonly Row[]): string {
  const tcp = selectPoints(rows, "tcp");
  const quic = selectPoints(rows, "quic");
  // The rows of both transports have the same figures for etcd.
  const etcd = quic.flatMap(({ x, row }) =>
    row.peerValue === null ? [] : { x, y: row.peerValue },
  );
  return renderChart({
    title: "Puts per second (higher is better)",
    subtitle: "Three nodes, values of 256 B, logarithmic axes. Members use QUIC by default",
    xTitle: "Puts in flight",
    formatX: formatNumber,
    series: [
      { name: "Octopii TCP", points: tcp },
      { name: "Octopii QUIC", points: quic },
      { name: formatPeer(quic[0]?.row.peer ?? "etcd"), points: etcd },
    ],
  });
}

function selectPoints(rows: readonly Row[], transport: string) {
  const prefix = `cluster/${transport}/by-concurrency/put-256B-`;
  const points = rows
    .filter(({ name }) => name.startsWith(prefix) && name.endsWith("/perSecond"))
    .map((row) => ({ x: Number.parseInt(row.name.slice(prefix.length), 10), y: row.value, row }));
  if (points.length === 0)
    throw new Error(`bench/results has no sweep for ${transport}. Record cluster-sweep.`);
  return points.sort((a, b) => a.x - b.x);
}
