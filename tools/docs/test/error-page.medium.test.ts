import { expect, it } from "vitest";
import { readText } from "../../shared/files.ts";
import {
  alarmsPath,
  errorPagePath,
  parseEntries,
  readSources,
  renderErrorPage,
} from "../error-page.ts";

const sources = readSources();
const entries = parseEntries(sources);
/** Environment variables have the same prefix as error codes. */
const variable = /^OCTOPII_((CLIENT_)?CONFIG|HTTP(_HOSTS)?|INBOX|LOG_(JSON|LEVEL)|SUPERVISED)$/;
const findAll = (text: string | undefined, pattern: RegExp): string[] => text?.match(pattern) ?? [];

it("has exactly one entry for each error code in the sources", () => {
  const literals = [...sources.values()].flatMap((text) =>
    findAll(text, /(?<=")OCTOPII_\w+(?=")/g),
  );
  // RPC builds its codes from the names of the statuses.
  const statuses = findAll(sources.get("packages/rpc/src/status.ts"), /(?<=\| ")\w+/g);
  const used = new Set([...literals, ...statuses.map((status) => `OCTOPII_RPC_${status}`)]);
  const documented = entries.map(({ name }) => name).filter((name) => name.startsWith("OCTOPII_"));
  expect(documented).toContain("OCTOPII_TIMEOUT");
  expect(documented.sort()).toEqual([...used].filter((name) => !variable.test(name)).sort());
});

it("has exactly one docstring and a runbook for each alarm", () => {
  const declarations = findAll(sources.get(alarmsPath), /AlarmOf<[^>]+/g);
  const types = declarations.flatMap((text) => findAll(text, /(?<=")\w+(?=")/g));
  const documented = entries.filter(({ path }) => path === alarmsPath).map(({ name }) => name);
  expect(documented).toContain("diskLow");
  expect(documented.sort()).toEqual(types.sort());
  const runbooks = readText("docs/operate/alerts.md");
  expect(types.filter((type) => !runbooks.includes(`\`${type}\``))).toEqual([]);
});

it("reads a wrapped item, and does not count one without a remedy", () => {
  const text = "/**\n * - `A`: Lost.\n * - `B`: Too\n *   slow. Remedy:\n *   Wait.\n */";
  expect(parseEntries(new Map([["a.ts", text]]))).toEqual([
    { path: "a.ts", name: "B", meaning: "Too slow.", remedy: "Wait." },
  ]);
});

it("matches the committed page", async () => {
  const page = readText(errorPagePath);
  expect(page, 'Run "pnpm -C tools docs:errors"').toBe(await renderErrorPage(entries));
});
