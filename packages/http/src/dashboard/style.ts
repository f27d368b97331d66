/** The dashboard's style sheet. The theme follows the system setting. */
export const style: string = `
:root {
  color-scheme: light dark;
  --page: #f4f5f8; --card: #fff; --line: #e2e5ec; --text: #191d28; --muted: #606879;
  --good: #11753f; --warn: #8f5a00; --bad: #c2283a;
  --series0: #5746d9; --series1: #08849b; --series2: #c2610c; --series3: #b8368f;
  --series4: #587d10;
}
@media (prefers-color-scheme: dark) {
  :root {
    --page: #0e1016; --card: #171a23; --line: #292e3c; --text: #e7e9f0; --muted: #98a0b3;
    --good: #56d391; --warn: #f0b84f; --bad: #ff808c;
    --series0: #a297ff; --series1: #4ccbe0; --series2: #f7a45c; --series3: #f089cf;
    --series4: #aed45c;
  }
}
* { box-sizing: border-box; }
body {
  max-width: 1240px; margin: 0 auto; padding: 24px; background: var(--page); color: var(--text);
  font: 14px/1.5 Inter, system-ui, sans-serif; font-variant-numeric: tabular-nums;
}
header { display: flex; flex-wrap: wrap; align-items: center; gap: 8px 14px; margin-bottom: 20px; }
h1 { margin: 0; font-size: 22px; letter-spacing: -0.02em; overflow-wrap: anywhere; }
h1 span { color: var(--series0); }
h1 b { font-weight: 500; }
h2 { margin: 0 0 6px; font-size: 14px; font-weight: 600; }
a { color: inherit; margin-left: 10px; }
small, time, th, #summary, .muted { color: var(--muted); font-weight: 400; }
small { font-size: 12px; }
h2 small { margin-left: 4px; }
#summary { margin-left: auto; }
main, .charts { display: grid; gap: 16px; }
.charts { grid-template-columns: repeat(auto-fit, minmax(280px, 1fr)); }
.stale { filter: grayscale(1); opacity: 0.75; }
section {
  min-width: 0; padding: 16px 20px; border: 1px solid var(--line); border-radius: 12px;
  background: var(--card);
}
.good { --tone: var(--good); }
.warn { --tone: var(--warn); }
.bad { --tone: var(--bad); }
.accent { --tone: var(--series0); }
.badge, .notice {
  color: var(--tone, var(--muted));
  background: color-mix(in srgb, var(--tone, var(--muted)) 12%, var(--card));
}
.badge { padding: 3px 10px; border-radius: 99px; font-size: 12px; font-weight: 600; }
.notice { padding: 12px 20px; border: 1px solid; border-radius: 12px; overflow-wrap: anywhere; }
#offline { margin-bottom: 16px; }
#alarms { display: grid; gap: 8px; }
#alarms:empty { display: none; }
.scroll { overflow-x: auto; }
table { width: 100%; border-collapse: collapse; }
th { font-size: 12px; text-align: left; }
th, td { padding: 9px 28px 9px 0; white-space: nowrap; }
td { border-top: 1px solid var(--line); }
td:first-child { font-weight: 600; }
td:last-child { width: 32%; min-width: 180px; padding-right: 0; white-space: normal; }
td:last-child { color: var(--tone); }
tr.down td:not(:last-child) { color: var(--muted); }
.number { text-align: right; }
.dot { display: inline-block; width: 8px; height: 8px; margin-right: 8px; border-radius: 50%; }
.bar { height: 4px; margin-top: 3px; border-radius: 2px; background: var(--line); }
.bar div { height: 100%; min-width: 3px; border-radius: 2px; background: var(--tone); }
.figure { height: 36px; font-size: 24px; font-weight: 600; letter-spacing: -0.02em; }
.figure small { margin-left: 8px; letter-spacing: 0; }
svg { display: block; width: 100%; height: 150px; }
svg text { fill: var(--muted); font-size: 11px; }
svg line { stroke: var(--line); }
svg .election { stroke: var(--muted); stroke-dasharray: 2 4; }
svg .series { fill: none; stroke-width: 2; stroke-linejoin: round; stroke-linecap: round; }
svg .area { opacity: 0.12; }
ol { max-height: 320px; margin: 0; padding: 0; overflow-y: auto; list-style: none; }
li { display: flex; align-items: baseline; gap: 14px; padding: 7px 0; overflow-wrap: anywhere; }
li + li { border-top: 1px solid var(--line); }
li time { flex: none; }
li .badge { flex: 0 0 76px; text-align: center; }
`;
