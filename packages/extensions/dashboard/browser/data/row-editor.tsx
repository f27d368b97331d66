import { useState } from "preact/hooks";
import type { ShownRow } from "../../src/index.ts";
import { write } from "./api.ts";
import { Action, Drawer } from "./controls.tsx";
import { formatJson, Time } from "./value.tsx";

/** Shows a row as it was when it was opened. A write fails if the row has changed since. */
export function RowEditor(props: {
  readonly table: string;
  /** Undefined for a new row. */
  readonly row: ShownRow | undefined;
  readonly mayEdit: boolean;
  readonly onClose: () => void;
}) {
  const { table, row, mayEdit, onClose } = props;
  const [key, setKey] = useState(row?.key ?? "");
  const [text, setText] = useState(() => formatJson(row === undefined ? {} : row.value));
  const previous = row && { value: row.value };
  const submit = (text?: string) => write("edit", { table, key, text, previous }).then(onClose);
  return (
    <Drawer
      title={row === undefined ? `New row in ${table}` : `${table} · ${key}`}
      onClose={onClose}
    >
      {row === undefined && (
        <input
          aria-label="Key"
          placeholder='Key, such as ada, 42 or ["a", 1]'
          value={key}
          onInput={(event) => setKey(event.currentTarget.value)}
        />
      )}
      {row?.expiresAt !== undefined && (
        <div>
          Expires <Time time={row.expiresAt} />
        </div>
      )}
      <textarea
        aria-label="Value"
        spellcheck={false}
        readOnly={!mayEdit}
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
      />
      <small>
        JSON, with tags for other types: <code>{'{"$date": "2030-01-31"}'}</code>, $bigint, $bytes,
        $set and $map.
      </small>
      {mayEdit && (
        <div class="toolbar">
          <Action label="Save" isPrimary run={() => submit(text)} />
          {row && <Action label="Delete" isDestructive run={() => submit()} />}
        </div>
      )}
    </Drawer>
  );
}
