import { useLayoutEffect, useState } from "preact/hooks";
import type { RowQuery } from "../../src/index.ts";
import { formatCount } from "../shared/format.ts";
import type { Output } from "./api.ts";
import type { Route } from "./route.ts";
import { reveal } from "./value.tsx";

export type Table = Output<"describe">["tables"][number];

const operators = { prefix: "starts with", equal: "equals", gte: "at least", lte: "at most" };
const hint = 'Text, a number, true, null, 2030-01-31 or ["a", 1]. With quotes, "42" is only text.';

/** Returns the route of a search's first page. */
export const toRoute = ({ table, index, operator, terms, reverse }: RowQuery): Route => ({
  ...{ page: "tables", table, index, operator, order: reverse ? "descending" : undefined },
  ...Object.fromEntries(terms.map((term, at) => [`term${at}`, term])),
});

/** Reverses {@link toRoute}. */
export function readQuery(route: Route, table: Table): RowQuery {
  const { index } = route;
  const terms: string[] = [];
  while (route[`term${terms.length}`] !== undefined) terms.push(`${route[`term${terms.length}`]}`);
  const offered = listOperators(index);
  const operator = offered.find((one) => one === route.operator) ?? offered[0] ?? "equal";
  return { table: table.name, index, operator, terms, reverse: route.order === "descending" };
}

const listOperators = (index: string | undefined) =>
  (Object.keys(operators) as RowQuery["operator"][]).slice(index === undefined ? 0 : 1);

/** The form that selects rows by their key or by an index. */
export function Lookup(props: {
  readonly table: Table;
  readonly query: RowQuery;
  readonly onChange: (query: RowQuery) => void;
}) {
  const { table, query } = props;
  const [typed, setTyped] = useState(query.terms);
  // Back and Forward change the search without the form.
  useLayoutEffect(() => setTyped(query.terms), [JSON.stringify([query.index, query.terms])]);
  const index = table.indexes.find(({ name }) => name === query.index);
  const fields = index?.fields ?? ["Key"];
  const change = (changes: Partial<RowQuery>) => {
    const terms = fields.map((_, at) => typed[at] ?? "");
    const count = terms.findLastIndex((term) => term !== "") + 1;
    props.onChange({ ...query, terms: terms.slice(0, count), ...changes });
  };
  const selectIndex = (position: number) => {
    const name = table.indexes[position]?.name;
    change({ index: name, terms: [], operator: name === undefined ? "prefix" : "equal" });
  };
  const submit = (event: Event) => {
    event.preventDefault();
    change({});
  };
  return (
    <>
      <form class="toolbar" onSubmit={submit}>
        <select
          aria-label="Index"
          value={query.index ?? ""}
          onChange={(e) => selectIndex(e.currentTarget.selectedIndex - 1)}
        >
          <option value="">By key</option>
          {table.indexes.map(({ name, isUnique }) => (
            <option
              key={name}
              value={name}
            >{`By ${reveal(name)}${isUnique ? " (unique)" : ""}`}</option>
          ))}
        </select>
        <Operator {...query} onChange={(operator) => change({ operator })} />
        {fields.map((field, at) => (
          <input
            key={field}
            aria-label={reveal(field)}
            placeholder={reveal(field)}
            title={hint}
            value={typed[at] ?? ""}
            onInput={(e) => setTyped(Object.assign([...typed], { [at]: e.currentTarget.value }))}
          />
        ))}
        <button type="submit" class="primary">
          Find
        </button>
        <button type="button" onClick={() => change({ reverse: !query.reverse })}>
          {query.reverse ? "↓ Descending" : "↑ Ascending"}
        </button>
      </form>
      {table.indexes.map(renderProgress)}
    </>
  );
}

function Operator(props: RowQuery & { onChange: (operator: RowQuery["operator"]) => void }) {
  return (
    <select
      aria-label="Comparison"
      value={props.operator}
      onChange={(event) => props.onChange(event.currentTarget.value as RowQuery["operator"])}
    >
      {listOperators(props.index).map((operator) => (
        <option key={operator} value={operator}>
          {operators[operator]}
        </option>
      ))}
    </select>
  );
}

function renderProgress({ name, state, scannedRows, problems }: Table["indexes"][number]) {
  if (state === "ready") return null;
  return (
    <div key={name} class={`notice ${state === "failed" ? "bad" : "warn"}`}>
      The index {reveal(name)}{" "}
      {state === "failed"
        ? "failed. Change or delete these rows:"
        : `is building, and has passed ${formatCount(scannedRows)} rows.`}
      {problems.map(({ key, message }) => (
        <div key={JSON.stringify(key)}>{reveal(`${JSON.stringify(key)}: ${message}`)}</div>
      ))}
    </div>
  );
}
