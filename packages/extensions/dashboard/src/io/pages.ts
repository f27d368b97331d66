// The build replaces this module with its results, so that users need no bundler.
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";

/** A document that loads nothing else. */
interface Page {
  readonly html: string;
  /** Its Content-Security-Policy, to which the server adds `frame-ancestors`. */
  readonly policy: string;
}

const root = new URL("../../", import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, root), "utf8").trim();
const hash = (text: string) => `'sha256-${createHash("sha256").update(text).digest("base64")}'`;
const pages = new Map<string, Page>();

/** Returns the page of the monitoring port, which has no code for stored values. */
export function getClusterPage(): Page {
  return getPage("cluster");
}

/** Returns the page of `octopii dashboard`, which also shows the data. */
export function getDataPage(): Page {
  return getPage("data");
}

function getPage(name: string): Page {
  return pages.getOrInsertComputed(name, () => buildPage(name));
}

function buildPage(name: string): Page {
  // The notices are inside the script, so that they survive in the bundles of applications.
  const notices = ["preact", "uplot"].map(
    (library) =>
      `/*! This page contains ${library}.\n\n${read(`node_modules/${library}/LICENSE`)}\n*/\n`,
  );
  const script = notices.join("") + bundle(`browser/${name}/main.tsx`);
  const style = bundle(`browser/${name}/style.css`);
  const policy = [
    "default-src 'none'",
    `script-src ${hash(script)}`,
    `style-src ${hash(style)}`,
    "connect-src 'self'",
    "img-src data:",
    "base-uri 'none'",
    "form-action 'none'",
    // Makes every attempt to parse a string as HTML throw.
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ];
  const html = read("browser/page.html").replace(/<(style|script)>/g, (tag) =>
    tag === "<style>" ? tag + style : tag + script,
  );
  return { html, policy: policy.join("; ") };
}

function bundle(entry: string): string {
  const { outputFiles } = buildSync({
    absWorkingDir: fileURLToPath(root),
    entryPoints: [entry],
    bundle: true,
    minify: true,
    write: false,
    target: "es2022",
    legalComments: "none",
  });
  return outputFiles.map(({ text }) => text).join("");
}
