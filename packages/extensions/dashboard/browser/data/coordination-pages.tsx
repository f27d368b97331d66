import { useState } from "preact/hooks";
import type { LockClaim } from "../../src/index.ts";
import { formatDuration } from "../shared/format.ts";
import { Grid } from "../shared/grid.tsx";
import { useRead, useRows } from "./api.ts";
import { Empty, Failure, getPaging, OpenableRow, Pager, ValueDrawer } from "./controls.tsx";
import { type PageProps, toHref } from "./route.ts";
import { getFields, reveal, Time, Value } from "./value.tsx";

export function CronPage({ route, store }: PageProps) {
  const paging = getPaging(route);
  const { data, error } = useRows({
    table: "cronJobs",
    terms: [],
    operator: "prefix",
    reverse: false,
    cursor: paging.cursor,
  });
  return (
    <section class="stack">
      <Failure error={error} />
      <Grid id="cron" headings={["Name", "Runs as", "Schedule", "Time zone", "Next run"]}>
        {data?.rows.map(({ key, value }) => {
          const fields = getFields(value);
          const [, schedule, zone] = /^(.*) (\S+)$/.exec(String(fields?.get("source"))) ?? [];
          const next = fields?.get("next");
          const href = toHref({ page: "jobs", type: key });
          return (
            <tr key={key}>
              <td>
                <span class="key">{reveal(key)}</span>
              </td>
              <td>{store.commands.includes(key) ? "command" : <a href={href}>job</a>}</td>
              <td>
                <code class="key">{reveal(schedule ?? "")}</code>
              </td>
              <td>{reveal(zone ?? "")}</td>
              <td>
                <Time time={typeof next === "number" ? next : null} />
              </td>
            </tr>
          );
        })}
      </Grid>
      <Empty items={data?.rows}>Nothing is scheduled.</Empty>
      <Pager {...paging} items={data?.rows} next={data?.cursor} />
    </section>
  );
}

export function LocksPage({ route }: PageProps) {
  const paging = getPaging(route);
  const [opened, setOpened] = useState<Pick<LockClaim, "name" | "value">>();
  const { data, error } = useRead("locks", { cursor: paging.cursor });
  const headings = ["Name", "Kind", "State", "#Lease", "#Lease TTL", "#Fencing token", "Value"];
  return (
    <section class="stack">
      <Failure error={error} />
      <Grid id="locks" headings={headings}>
        {data?.claims.map(({ name, kind, position, token, lease, value }) => (
          <OpenableRow
            key={`${position} ${name}`}
            label={name}
            onOpen={() => setOpened({ name, value })}
          >
            <td>{reveal(kind)}</td>
            <td>
              <span class={token ? "badge good" : "badge"}>{token ? "holding" : "waiting"}</span>
            </td>
            <td class="number">{lease?.id ?? "–"}</td>
            <td class="number">{formatDuration(lease?.ttlMs ?? null)}</td>
            <td class="number">{token || "–"}</td>
            <td class="wide">{value !== "" && <Value value={value} />}</td>
          </OpenableRow>
        ))}
      </Grid>
      <Empty items={data?.claims}>No lock is held.</Empty>
      <Pager {...paging} items={data?.claims} next={data?.cursor} />
      {opened && (
        <ValueDrawer
          title={opened.name}
          label="Value"
          value={opened.value}
          onClose={() => setOpened(undefined)}
        />
      )}
    </section>
  );
}
