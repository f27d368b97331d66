/** Draws a line chart with logarithmic axes as a static SVG image. */
import { formatNumber } from "./format.js";

export interface Chart {
  readonly title: string;
  readonly subtitle: string;
  readonly xTitle: string;
  readonly formatX: (x: number) => string;
  /** At most three. Each has points in ascending order of `x`. */
  readonly series: readonly { readonly name: string; readonly points: readonly Point[] }[];
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

// Narrow, so that the text stays legible when a phone scales the image down.
const width = 460;
const height = 350;
const plot = { left: 76, right: 424, top: 96, bottom: 292 };

// The background is opaque, because a page's theme can differ from the scheme that the image sees.
// Series also differ in marker and dash, for readers who cannot distinguish the colors.
const style = `
svg { --paper: #fff; --ink: #1f2328; --grid: #d8dee4; font: 15px system-ui, sans-serif }
.s0 { color: #0969da } .s1 { color: #bc4c00 } .s2 { color: #59636e }
@media (prefers-color-scheme: dark) {
  svg { --paper: #161b22; --ink: #e6edf3; --grid: #363d47 }
  .s0 { color: #58a6ff } .s1 { color: #ffa657 } .s2 { color: #aab4bf }
}
rect { fill: var(--paper); stroke: var(--grid) } line { stroke: var(--grid) }
text { fill: var(--ink) } path { fill: currentColor }
polyline { fill: none; stroke: currentColor; stroke-width: 2.5 }
.s2 polyline { stroke-dasharray: 6 4 }
`;
const markers = [
  "m-4.5 0a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0-9 0",
  "m-4-4h8v8h-8z",
  "m0-6l5.5 10h-11z",
];

export function renderChart({ title, subtitle, xTitle, formatX, series }: Chart): string {
  const points = series.flatMap((one) => one.points);
  const xTicks = [...new Set(points.map(({ x }) => x))];
  const yTicks = chooseTicks(points.map(({ y }) => y));
  const scaleX = createScale(xTicks, plot.left, plot.right);
  const scaleY = createScale(yTicks, plot.bottom, plot.top);
  const elements = [
    `<title>${title}. ${subtitle}.</title>`,
    `<style>${style}</style>`,
    `<rect x="0.5" y="0.5" width="${width - 1}" height="${height - 1}" rx="6"/>`,
    `<text x="14" y="26" font-size="17" font-weight="600">${title}</text>`,
    `<text x="14" y="47">${subtitle}</text>`,
    ...yTicks.flatMap((tick) => [
      `<line x1="${plot.left}" x2="${plot.right}" y1="${scaleY(tick)}" y2="${scaleY(tick)}"/>`,
      drawText(plot.left - 11, scaleY(tick) + 5, "end", formatNumber(tick)),
    ]),
    ...xTicks.map((tick) => drawText(scaleX(tick), plot.bottom + 22, "middle", formatX(tick))),
    drawText((plot.left + plot.right) / 2, height - 12, "middle", xTitle),
    ...series.flatMap(({ name, points }, index) => {
      const left = 14 + 150 * index;
      const positions = points.map(({ x, y }) => `${scaleX(x)},${scaleY(y)}`);
      const marks = [...positions, `${left + 13},70`].map((at) => `M${at}${markers[index]}`);
      return [
        `<g class="s${index}">`,
        `<polyline points="${positions.join(" ")}"/>`,
        `<polyline points="${left},70 ${left + 26},70"/>`,
        `<path d="${marks.join("")}"/>`,
        drawText(left + 32, 75, "start", name),
        "</g>",
      ];
    }),
  ];
  const size = `width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" role="img" ${size}>\n${elements.join("\n")}\n</svg>\n`;
}

function drawText(x: number, y: number, anchor: string, text: string): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${text}</text>`;
}

/** Returns the ticks of the series 1, 3, 10, 30 and so on that enclose `values`. */
function chooseTicks(values: readonly number[]): number[] {
  const [min, max] = [Math.min(...values), Math.max(...values)];
  const all = Array.from({ length: 13 }, (_, power) => 10 ** power).flatMap((step) => [
    step / 1_000,
    (3 * step) / 1_000,
  ]);
  return all.filter(
    (_, index) => (all[index + 1] ?? Infinity) > min && (all[index - 1] ?? 0) < max,
  );
}

/** Maps the range of `ticks` to whole pixels. Values below the range are drawn at its start. */
function createScale(ticks: readonly number[], from: number, to: number) {
  const [min, max] = [Math.min(...ticks), Math.max(...ticks)];
  const span = Math.log(max / min) || 1;
  return (value: number): number =>
    Math.round(from + ((to - from) * Math.log(Math.max(value, min) / min)) / span);
}
