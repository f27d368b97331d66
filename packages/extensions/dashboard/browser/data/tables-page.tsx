import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { ShownRow } from "../../src/index.ts";
import { formatBytes, formatCompact, formatCount } from "../shared/format.ts";
import { usePoll } from "../shared/use-poll.ts";
import { type Output, read, useRows } from "./api.ts";
import { Empty, Failure, getPaging, NavLink, OpenableRow, Pager } from "./controls.tsx";
import { Lookup, readQuery, type Table, toRoute } from "./lookup.tsx";
import { navigate, type PageProps, type Route } from "./route.ts";
import { RowEditor } from "./row-editor.tsx";
import { getFields, reveal, shorten, Time, Value } from "./value.tsx";

const maxColumns = 30;
/** Measuring reads a whole table, so it is repeated rarely, and rarer for a large one. */
const listIntervalMs = 300_000;
const retryDelayMs = 10_000;
const getIntervalMs = (size?: Output<"measure">) => 2_000 + (size?.bytes ?? 0) / 100;

export function TablesPage({ route, store }: PageProps) {
  const own = store.tables.filter(({ isSystem }) => !isSystem);
  const table = store.tables.find(({ name }) => name === route.table) ?? own[0];
  const [sizes, setSize] = useSizes(own.map(({ name }) => name));
  const [isOpen, setIsOpen] = useState(table?.isSystem === true);
  const renderLink = ({ name }: Table) => (
    <NavLink
      key={name}
      route={{ page: "tables", table: name }}
      label={name}
      isCurrent={name === table?.name}
    >
      {sizes.has(name) && <small>{formatCompact(sizes.get(name)?.rows)}</small>}
    </NavLink>
  );
  return (
    <div class="split">
      <section class="list">
        <nav id="tables">{own.map(renderLink)}</nav>
        <details open={isOpen} onToggle={(event) => setIsOpen(event.currentTarget.open)}>
          <summary>System tables</summary>
          <nav>{store.tables.filter(({ isSystem }) => isSystem).map(renderLink)}</nav>
        </details>
      </section>
      {table && (
        <TableView
          key={table.name}
          table={table}
          route={route.table === table.name ? route : { page: "tables" }}
          mayEdit={store.mayEdit && !table.isReadOnly}
          onSize={(size) => setSize(table.name, size)}
        />
      )}
    </div>
  );
}

/** Measures one table after another, so that the other requests still have connections. */
function useSizes(names: readonly string[]) {
  const [sizes, setSizes] = useState(new Map<string, Output<"measure">>());
  const setSize = (table: string, size: Output<"measure">) =>
    setSizes((old) => new Map(old).set(table, size));
  const measure = async (signal: AbortSignal) => {
    for (const table of names) setSize(table, await read("measure", { table }, signal));
    return true;
  };
  usePoll(JSON.stringify(names), measure, (isDone) => (isDone ? listIntervalMs : retryDelayMs));
  return [sizes, setSize] as const;
}

function useSize(table: string, index: string | undefined): Output<"measure"> | undefined {
  const measure = (signal: AbortSignal) => read("measure", { table, index }, signal);
  return usePoll(JSON.stringify([table, index]), measure, getIntervalMs).data;
}

function TableView(props: {
  readonly table: Table;
  readonly route: Route;
  readonly mayEdit: boolean;
  readonly onSize: (size: Output<"measure">) => void;
}) {
  const { table, route, mayEdit } = props;
  const query = readQuery(route, table);
  const [opened, setOpened] = useState<{ row?: ShownRow }>();
  const paging = getPaging(route, { table: table.name });
  const { data, error } = useRows({ ...query, cursor: paging.cursor });
  const size = useSize(table.name, query.index);
  useEffect(() => {
    if (size && query.index === undefined) props.onSize(size);
  }, [size]);
  return (
    <section class="stack">
      <div class="toolbar">
        <h2>
          {reveal(table.name)}{" "}
          <small id="size">
            {size && `${formatCount(size.rows)} ${size.rows === 1 ? "row" : "rows"} · `}
            {size && formatBytes(size.bytes)}
            {size && query.index !== undefined && " in this index"}
          </small>
        </h2>
        {data && error === undefined && <span class="badge good">Live</span>}
        {mayEdit && (
          <button type="button" onClick={() => setOpened({})}>
            Add row
          </button>
        )}
      </div>
      <Lookup table={table} query={query} onChange={(next) => navigate(toRoute(next))} />
      <Failure error={error} />
      {data?.note && <small id="note">{reveal(data.note)}</small>}
      {data && <Rows rows={data.rows} onOpen={(row) => setOpened({ row })} />}
      {error === undefined && (
        <Empty items={data?.rows}>{query.terms.length > 0 ? "No row matches." : "No rows."}</Empty>
      )}
      <Pager {...paging} items={data?.rows} next={data?.cursor} />
      {opened && (
        <RowEditor
          table={table.name}
          row={opened.row}
          mayEdit={mayEdit}
          onClose={() => setOpened(undefined)}
        />
      )}
    </section>
  );
}

/** Returns the keys of the rows that the last change added or changed. */
function useChangedKeys(rows: readonly ShownRow[]): Set<string> {
  const shown = useRef<Map<string, string> | null>(null);
  return useMemo(() => {
    const texts = new Map(rows.map(({ key, value }) => [key, JSON.stringify(value)]));
    const before = shown.current ?? texts;
    shown.current = texts;
    return new Set([...texts.keys()].filter((key) => before.get(key) !== texts.get(key)));
  }, [JSON.stringify(rows)]);
}

/** Shows a column for each field if the values are objects, and highlights those that change. */
function Rows({ rows, onOpen }: { rows: readonly ShownRow[]; onOpen: (row: ShownRow) => void }) {
  const changed = useChangedKeys(rows);
  if (rows.length === 0) return null;
  const fields = rows.map(({ value }) => getFields(value));
  const names = [...new Set(fields.flatMap((one) => [...(one?.keys() ?? [])]))];
  const hasColumns = !fields.includes(undefined) && names.length > 0 && names.length <= maxColumns;
  const hasExpiry = rows.some(({ expiresAt }) => expiresAt !== undefined);
  return (
    <div class="scroll">
      <table class="data">
        <thead>
          <tr>
            <th>Key</th>
            {(hasColumns ? names : ["Value"]).map((name) => (
              <th key={name}>
                <span class="key">{reveal(shorten(name))}</span>
              </th>
            ))}
            {hasExpiry && <th>Expires</th>}
          </tr>
        </thead>
        <tbody id="rows">
          {rows.map((row, index) => (
            <OpenableRow
              // An index of an array's items can list a row several times.
              key={rows.findIndex(({ key }) => key === row.key) < index ? index : row.key}
              label={row.key}
              class={changed.has(row.key) ? "changed" : ""}
              onOpen={() => onOpen(row)}
            >
              {(hasColumns ? names : [""]).map((name) => (
                <td key={name} class={hasColumns ? "" : "wide"}>
                  <Value value={hasColumns ? fields[index]?.get(name) : row.value} />
                </td>
              ))}
              {hasExpiry && (
                <td>
                  <Time time={row.expiresAt} />
                </td>
              )}
            </OpenableRow>
          ))}
        </tbody>
      </table>
    </div>
  );
}
