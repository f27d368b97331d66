import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { formatClock, formatCompact } from "./format.ts";

interface ChartProps {
  readonly id: string;
  readonly title: string;
  readonly unit: string;
  /** The current value, and a remark on it. */
  readonly figure: number | null | undefined;
  readonly note?: string;
  readonly times: readonly number[];
  readonly series: readonly (readonly (number | null)[])[];
  /** Times to mark with a dashed line. */
  readonly marks?: readonly number[];
}

const height = 150;
const maxGapMs = 5_000;
const getColor = (name: string): string =>
  getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

/** Plots up to five minutes. While the pointer is on it, it shows the values at that time. */
export function Chart({ id, title, unit, figure, note, times, series, marks = [] }: ChartProps) {
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const currentMarks = useRef(marks);
  currentMarks.current = marks;
  const [hover, setHover] = useState<{ figure: string; note: string } | null>(null);
  useEffect(() => {
    const element = container.current as HTMLDivElement;
    const options = createOptions(series.length, element.clientWidth);
    options.hooks = {
      draw: [(chart) => drawMarks(chart, currentMarks.current)],
      setCursor: [(chart) => setHover(readCursor(chart))],
    };
    const chart = new uPlot(options, [[], ...series.map(() => [])], element);
    plot.current = chart;
    const observer = new ResizeObserver(() =>
      chart.setSize({ width: element.clientWidth, height }),
    );
    observer.observe(element);
    const theme = matchMedia("(prefers-color-scheme: dark)");
    theme.onchange = () => chart.redraw();
    return () => {
      theme.onchange = null;
      observer.disconnect();
      chart.destroy();
    };
  }, [series.length]);
  useEffect(() => plot.current?.setData(toData(times, series)), [times, series]);
  return (
    <section class="chart" id={id}>
      <h2>
        {title} <small>{unit}</small>
      </h2>
      <div class="figure">
        {hover?.figure ?? formatCompact(figure)}
        <small>{hover?.note ?? note}</small>
      </div>
      <div class="plot" ref={container} role="img" aria-label={`${title} over time`} />
    </section>
  );
}

function createOptions(count: number, width: number): uPlot.Options {
  const axis = { stroke: () => getColor("muted"), font: "11px system-ui", ticks: { show: false } };
  const lines = Array.from({ length: count }, (_, index) => ({
    width: 2,
    stroke: () => getColor(`series${index % 5}`),
    fill: () => `${getColor(`series${index % 5}`)}1f`,
    points: { show: false, size: 4, filter: findIsolatedPoints },
  }));
  return {
    width,
    height,
    ms: 1,
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false } },
    scales: {
      x: { range: getTimeRange },
      y: { range: (_, _min, max) => [0, (max || 2) * 1.1] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 80,
        grid: { show: false },
        values: (_, at) => at.map(formatClock),
      },
      {
        ...axis,
        size: 42,
        grid: { stroke: () => getColor("line"), width: 1 },
        values: (_, at) => at.map(formatCompact),
      },
    ],
    series: [{}, ...lines],
  };
}

function getTimeRange({ data: [times] }: uPlot): uPlot.Range.MinMax {
  const end = times[times.length - 1] ?? Date.now();
  return [Math.max(end - 300_000, Math.min(times[0] ?? end, end - 20_000)), end];
}

/** A value between two gaps has no line, so it is drawn as a point. */
function findIsolatedPoints({ data }: uPlot, series: number): number[] {
  const hasValue = (index: number) => typeof data[series]?.[index] === "number";
  return Array.from(data[0], (_, index) => index).filter(
    (index) => hasValue(index) && !hasValue(index - 1) && !hasValue(index + 1),
  );
}

/** Inserts an empty point where no page was open, so that no line crosses that time. */
function toData(times: ChartProps["times"], series: ChartProps["series"]): uPlot.AlignedData {
  const isAfterGap = (index: number) =>
    index > 0 && (times[index] ?? 0) - (times[index - 1] ?? 0) > maxGapMs;
  return [
    times.flatMap((time, index) => (isAfterGap(index) ? [time - 1, time] : [time])),
    ...series.map((values) =>
      values.flatMap((value, index) => (isAfterGap(index) ? [null, value] : [value])),
    ),
  ];
}

function readCursor({ cursor: { idx: index }, data: [times, ...series] }: uPlot) {
  if (index === null || index === undefined) return null;
  const figure = series.map((values) => formatCompact(values[index])).join(" · ");
  return { figure, note: `at ${formatClock(times[index] ?? 0)}` };
}

function drawMarks(chart: uPlot, marks: readonly number[]): void {
  const { ctx: context, bbox: box } = chart;
  context.save();
  context.strokeStyle = getColor("muted");
  context.lineWidth = devicePixelRatio;
  context.setLineDash([2 * devicePixelRatio, 4 * devicePixelRatio]);
  context.beginPath();
  for (const x of marks.map((time) => chart.valToPos(time, "x", true))) {
    if (x < box.left || x > box.left + box.width) continue;
    context.moveTo(x, box.top);
    context.lineTo(x, box.top + box.height);
  }
  context.stroke();
  context.restore();
}
