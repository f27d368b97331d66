import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";

/**
 * The installed browser, if any. Snaps are skipped because they cannot read our temporary files.
 * Ubuntu also ships a stub script under one of these names.
 */
export const chromium: string | undefined = ["chromium", "google-chrome", "chromium-browser"].find(
  (name) => {
    const { status, stdout } = spawnSync(name, ["--version"], {
      encoding: "utf8",
      timeout: 60_000,
    });
    return status === 0 && !stdout.includes("snap");
  },
);

/** Flags that disable background network access. */
const quiet = [
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--disable-quic",
];
/** Chromium's sandbox does not work as root. */
const asRoot = process.getuid?.() === 0 ? ["--no-sandbox"] : [];

/** Runs before the page's script and records errors and the text drawn on the canvas. */
const spy = `<script>
const errors = [], painted = [], { fillText } = CanvasRenderingContext2D.prototype;
addEventListener("error", ({ message }) => errors.push(message));
CanvasRenderingContext2D.prototype.fillText = function (...all) { painted.push(all[0]); fillText.apply(this, all); };
</script>`;

/**
 * Opens `page` and runs `body` as a function in it. The body can read `painted`.
 * @returns the body's return value.
 * @throws if the page threw an error.
 */
export async function visit<Seen>(page: string, body: string): Promise<Seen> {
  const directory = mkdtempSync(join(tmpdir(), "octopii-page-"));
  const file = join(directory, "page.html");
  const visitor = `<script>window.seen = (() => { ${body} })();</script>
<script>document.body.dataset.seen = encodeURIComponent(JSON.stringify({ errors, seen: window.seen }));</script>`;
  try {
    writeFileSync(file, page.replace("</head>", `${spy}</head>`) + visitor);
    const flags = [
      "--headless",
      ...quiet,
      ...asRoot,
      "--disable-gpu",
      "--window-size=1400,900",
      `--user-data-dir=${directory}`,
      "--dump-dom",
    ];
    const { stdout } = await promisify(execFile)(
      chromium ?? "chromium",
      [...flags, pathToFileURL(file).href],
      {
        timeout: 120_000,
        maxBuffer: 2 ** 26,
      },
    );
    const { errors, seen } = JSON.parse(
      decodeURIComponent(/data-seen="([^"]*)"/.exec(stdout)?.[1] ?? ""),
    );
    if (errors.length > 0) throw new Error(errors.join("\n"));
    return seen;
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
