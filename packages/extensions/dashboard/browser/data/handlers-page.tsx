import { useRef, useState } from "preact/hooks";
import { Chart } from "../shared/chart.tsx";
import { formatCompact, formatCount, formatDuration } from "../shared/format.ts";
import { Bar } from "../shared/grid.tsx";
import { usePoll } from "../shared/use-poll.ts";
import { type Output, read } from "./api.ts";
import { Empty, Failure, OpenableRow } from "./controls.tsx";
import { getId, getQuantileMs, subtract, sumByHandler, type Totals } from "./handler-totals.ts";

/** The calls between two polls. */
interface Interval {
  readonly time: number;
  readonly seconds: number;
  readonly handlers: readonly Totals[];
}

interface History {
  readonly stats: Output<"handlers">;
  readonly time: number;
  readonly intervals: readonly Interval[];
}

const maxIntervals = 300;
const rateIntervals = 10;
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

function useHistory() {
  const last = useRef<History | null>(null);
  return usePoll("handlers", async (signal) => {
    const stats = await read("handlers", null, signal);
    const time = Date.now();
    const before = last.current;
    const intervals = before?.intervals.slice(1 - maxIntervals) ?? [];
    if (before !== null) {
      const handlers = sumByHandler(subtract(stats, before.stats));
      intervals.push({ time, seconds: (time - before.time) / 1_000, handlers });
    }
    last.current = { stats, time, intervals };
    return last.current;
  });
}

export function HandlersPage() {
  const { data, error } = useHistory();
  const [selected, setSelected] = useState<string>();
  const [isRecent, setIsRecent] = useState(false);
  const sources = isRecent ? data?.intervals.slice(-60) : data?.stats.nodes;
  const handlers = sources && sumByHandler(sources.flatMap((source) => source.handlers ?? []));
  const silent = data?.stats.nodes.filter((node) => node.handlers === undefined) ?? [];
  return (
    <>
      <Failure error={error} />
      {silent.map(({ id }) => (
        <div key={id} class="notice warn">
          Node {id} did not respond, so its calls are missing.
        </div>
      ))}
      <Charts intervals={data?.intervals ?? []} selected={selected} />
      <section class="stack">
        <div class="toolbar">
          <h2>
            Commands and queries <small>time in the handler, without queues and replication</small>
          </h2>
          <select
            aria-label="Period"
            onChange={(e) => setIsRecent(e.currentTarget.selectedIndex > 0)}
          >
            <option>Since each node started</option>
            <option>Last minute on this page</option>
          </select>
        </div>
        {data && handlers && (
          <HandlerTable
            history={data}
            handlers={handlers}
            selected={selected}
            onSelect={(id) => setSelected(id === selected ? undefined : id)}
          />
        )}
        <Empty items={handlers}>No handler has run.</Empty>
      </section>
    </>
  );
}

function Charts(props: { intervals: readonly Interval[]; selected: string | undefined }) {
  const { intervals, selected } = props;
  const points = intervals.map(({ seconds, handlers }) => {
    const own = handlers.filter((one) => selected === undefined || getId(one) === selected);
    const [calls, errors, durationMs] = (["calls", "errors", "durationMs"] as const).map((field) =>
      sum(own.map((one) => one[field])),
    ) as [number, number, number];
    return [calls / seconds, errors / seconds, calls === 0 ? null : durationMs / calls];
  });
  const charts = [
    ["Calls", "per second"],
    ["Errors", "per second"],
    ["Latency", "mean, in ms"],
  ] as const;
  return (
    <div class="charts">
      {charts.map(([title, unit], index) => (
        <Chart
          key={title}
          id={title.toLowerCase()}
          title={title}
          unit={unit}
          figure={points.at(-1)?.[index]}
          note={selected ?? "all handlers"}
          times={intervals.map(({ time }) => time)}
          series={[points.map((point) => point[index] ?? null)]}
        />
      ))}
    </div>
  );
}

interface Column {
  readonly heading: string;
  readonly get: (totals: Totals) => number;
  readonly format: (value: number) => string;
}

function createColumns({ stats: { boundsMs }, intervals }: History): Column[] {
  const recent = intervals.slice(-rateIntervals);
  const recentTotals = sumByHandler(recent.flatMap(({ handlers }) => handlers));
  const calls = new Map(recentTotals.map((totals) => [getId(totals), totals.calls]));
  const seconds = sum(recent.map((interval) => interval.seconds)) || 1;
  const createQuantile = (percent: number): Column => ({
    heading: `p${percent}`,
    get: (totals) => getQuantileMs(totals, boundsMs, percent / 100),
    format: (ms) =>
      Number.isFinite(ms) ? `≤ ${formatDuration(ms)}` : `> ${formatDuration(boundsMs.at(-1) ?? 0)}`,
  });
  const getRate = (totals: Totals) => (calls.get(getId(totals)) ?? 0) / seconds;
  return [
    { heading: "Calls/s", get: getRate, format: formatCompact },
    { heading: "Calls", get: (totals) => totals.calls, format: formatCount },
    { heading: "Errors", get: (totals) => totals.errors, format: formatCount },
    { heading: "Rejections", get: (totals) => totals.rejections, format: formatCount },
    { heading: "Mean", get: (one) => one.durationMs / (one.calls || 1), format: formatDuration },
    createQuantile(50),
    createQuantile(99),
    { heading: "Total time", get: (totals) => totals.durationMs, format: formatDuration },
  ];
}

function HandlerTable(props: {
  readonly history: History;
  readonly handlers: readonly Totals[];
  readonly selected: string | undefined;
  readonly onSelect: (id: string) => void;
}) {
  const [order, setOrder] = useState("Total time");
  const columns = createColumns(props.history);
  const { get } = columns.find(({ heading }) => heading === order) as Column;
  const totalMs = sum(props.handlers.map(({ durationMs }) => durationMs)) || 1;
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            <th>Name</th>
            <th>Kind</th>
            {columns.map(({ heading }) => (
              <th
                key={heading}
                class="number"
                aria-sort={heading === order ? "descending" : "none"}
              >
                <button type="button" class="link" onClick={() => setOrder(heading)}>
                  {heading === order ? `↓ ${heading}` : heading}
                </button>
              </th>
            ))}
            <th>Share of time</th>
          </tr>
        </thead>
        <tbody id="handlers">
          {props.handlers
            .toSorted((a, b) => get(b) - get(a) || a.name.localeCompare(b.name))
            .map((totals) => (
              <OpenableRow
                key={getId(totals)}
                label={totals.name}
                class={getId(totals) === props.selected ? "selected" : ""}
                onOpen={() => props.onSelect(getId(totals))}
              >
                <td class="muted">{totals.kind}</td>
                {columns.map(({ heading, get, format }) => (
                  <td
                    key={heading}
                    class={heading === "Errors" && totals.errors > 0 ? "number bad" : "number"}
                  >
                    {format(get(totals))}
                  </td>
                ))}
                <td>
                  <Bar share={totals.durationMs / totalMs} />
                </td>
              </OpenableRow>
            ))}
        </tbody>
      </table>
    </div>
  );
}
