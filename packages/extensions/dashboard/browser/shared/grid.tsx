import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

/**
 * A table that scrolls sideways, and whose rows wrap on a narrow screen. A heading that starts with
 * `#` is that of a column of numbers.
 */
export function Grid(props: {
  readonly id: string;
  readonly headings: readonly string[];
  readonly children: ComponentChildren;
}) {
  const body = useRef<HTMLTableSectionElement>(null);
  const labels = props.headings.map((heading) => heading.replace(/^#/, ""));
  // The style sheet repeats the headings in the cells of a wrapped row.
  useLayoutEffect(() => {
    body.current?.querySelectorAll("td").forEach((cell) => {
      cell.dataset.label = labels[cell.cellIndex];
    });
  });
  return (
    <div class="scroll">
      <table class="grid">
        <thead>
          <tr>
            {props.headings.map((heading, at) => (
              <th key={heading} class={heading.startsWith("#") ? "number" : ""}>
                {labels[at]}
              </th>
            ))}
          </tr>
        </thead>
        <tbody id={props.id} ref={body}>
          {props.children}
        </tbody>
      </table>
    </div>
  );
}

/** A horizontal bar that is filled to `share`, from 0 to 1. */
export function Bar({
  share,
  tone = "accent",
}: {
  readonly share: number;
  readonly tone?: string;
}) {
  return (
    <div class="bar">
      <div class={tone} style={{ width: `${Math.round(share * 100)}%` }} />
    </div>
  );
}
