import type { ComponentChildren } from "preact";

/**
 * A table that scrolls sideways, and whose rows wrap on a narrow screen. A heading that starts with
 * `#` is that of a column of numbers.
 */
export function Grid(props: {
  readonly id: string;
  readonly headings: readonly string[];
  readonly children: ComponentChildren;
}) {
  // The style sheet repeats the headings in the cells of a wrapped row.
  const labels = props.headings.map((heading, at) => [
    `--label${at + 1}`,
    JSON.stringify(heading.replace(/^#/, "")),
  ]);
  return (
    <div class="scroll">
      <table class="grid" style={Object.fromEntries(labels)}>
        <thead>
          <tr>
            {props.headings.map((heading) => (
              <th key={heading} class={heading.startsWith("#") ? "number" : ""}>
                {heading.replace(/^#/, "")}
              </th>
            ))}
          </tr>
        </thead>
        <tbody id={props.id}>{props.children}</tbody>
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
