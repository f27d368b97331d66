import { useState } from "preact/hooks";
import type { RowQuery } from "../../src/index.ts";
import { formatCount } from "../shared/format.ts";
import type { Output } from "./api.ts";
import { reveal } from "./value.tsx";

export type Table = Output<"describe">["tables"][number];

const operators = { prefix: "starts with", equal: "equals", gte: "at least", lte: "at most" };
const hint = 'Text, or JSON such as 42, "42", true, ["a", 1] or {"$date": "2030-01-31"}';

/** The form that selects rows by their key or by an index. */
export function Lookup(props: {
  readonly table: Table;
  readonly query: RowQuery;
  readonly onChange: (query: RowQuery) => void;
}) {
  const { table, query } = props;
  const [typed, setTyped] = useState<readonly string[]>([]);
  const index = table.indexes.find(({ name }) => name === query.index);
  const fields = index?.fields ?? ["Key"];
  const change = (changes: Partial<RowQuery>) => {
    const terms = fields.map((_, at) => typed[at] ?? "");
    const count = terms.findLastIndex((term) => term !== "") + 1;
    props.onChange({ ...query, terms: terms.slice(0, count), ...changes });
  };
  const selectIndex = (position: number) => {
    const name = table.indexes[position]?.name;
    setTyped([]);
    change({ index: name, terms: [], operator: name === undefined ? "prefix" : "equal" });
  };
  const submit = (event: Event) => {
    event.preventDefault();
    change({});
  };
  return (
    <>
      <form class="toolbar" onSubmit={submit}>
        <select aria-label="Index" onChange={(e) => selectIndex(e.currentTarget.selectedIndex - 1)}>
          <option>By key</option>
          {table.indexes.map(({ name, isUnique }) => (
            <option key={name}>{`By ${reveal(name)}${isUnique ? " (unique)" : ""}`}</option>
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
  const offered = Object.entries(operators).slice(props.index === undefined ? 0 : 1);
  return (
    <select
      aria-label="Comparison"
      value={props.operator}
      onChange={(event) => props.onChange(event.currentTarget.value as RowQuery["operator"])}
    >
      {offered.map(([operator, label]) => (
        <option key={operator} value={operator}>
          {label}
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
