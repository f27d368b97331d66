import { formatMarkdown } from "../lint/markdown.ts";
import { isTypeScript, listFiles, readText } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";

export const errorPagePath = "docs/reference/errors.md";
export const alarmsPath = "packages/core/src/types/events.ts";

/** The title of each section, and the file or folder that declares its entries. */
const sections = {
  "All packages": "packages/interfaces/src/errors.ts",
  Core: "packages/core/",
  Runtime: "packages/runtime/",
  Store: "packages/extensions/store/",
  Coordination: "packages/extensions/coordination/",
  "Live queries": "packages/extensions/live/",
  HTTP: "packages/extensions/http/",
  CLI: "packages/extensions/cli/",
  Raft: "packages/raft/",
  "Raft server": "packages/raft-server/",
  Walrus: "packages/walrus/",
  RPC: "packages/rpc/",
  "Shipping lane": "packages/shipping-lane/",
  Transports: "packages/interfaces/src/transport.ts",
  Certificates: "packages/certificates/",
  Testing: "packages/testkit/testing/",
};

const introduction = `---
outline: 2
---

# Errors

<!-- Generated from docstrings by "pnpm -C tools docs:errors". Do not edit. -->

Test an error's stable \`code\` with its package's guard, such as \`isStoreError(error, code)\`, and
not with \`instanceof\`. An aborted call rejects with its signal's reason instead. A reason that
has an \`outcome\`, such as a \`Rejection\`, describes another call. A command, admin call, RPC,
transfer or append then rejects with an \`AbortError\` whose \`cause\` is that reason.
The store and its
modules also use the codes of [core](#core), and their handlers reject with codes of their own.
A browser receives [the errors of live queries](../store/live-queries.md#errors).

An error's \`outcome\` says whether a retry is safe. After \`failed\`, the call had no effect. After
\`unknown\`, it may have had one, so retry it only if it is idempotent.

The alarms of \`octopii status\` have [runbooks](../operate/alerts.md#find-the-cause).`;

/** An error code or an alarm, and the file that documents it. */
interface Entry {
  readonly path: string;
  readonly name: string;
  readonly meaning: string;
  readonly remedy: string;
}

/** Returns the text of every source file of the packages, by path. */
export function readSources(): Map<string, string> {
  const isSource = (path: string) => path.includes("/src/") && isTypeScript(path);
  const paths = listFiles(repositoryRoot, "packages", isSource);
  return new Map(paths.map((path) => [path, readText(path)]));
}

/** Returns the list items that have both a meaning and a remedy. */
export function parseEntries(sources: ReadonlyMap<string, string>): Entry[] {
  return [...sources].flatMap(([path, text]) => {
    const unwrapped = text.replaceAll("\n *   ", " ");
    const items = [...unwrapped.matchAll(/^ \* - `(\w+)`: (.+) Remedy: (.+)$/gm)];
    return items.map(([, name = "", meaning = "", remedy = ""]) => ({
      path,
      name,
      meaning,
      remedy,
    }));
  });
}

/** Returns the title of the section with the longest path that contains the entry. */
function findSection({ path, name }: Entry): string {
  const [section] = Object.entries(sections)
    .filter(([, prefix]) => path.startsWith(prefix))
    .sort(([, a], [, b]) => b.length - a.length);
  if (section === undefined)
    throw new Error(`${name} in ${path} has no section. Add one to tools/docs/error-page.ts.`);
  return section[0];
}

/**
 * Gives each error code a heading, so that links and the search lead to it. The alarms are left
 * out, because the runbooks describe them.
 */
export function renderErrorPage(entries: readonly Entry[]): Promise<string> {
  const blocks = Object.keys(sections).flatMap((title) => [
    `## ${title}`,
    ...entries
      .filter((entry) => entry.path !== alarmsPath && findSection(entry) === title)
      .map(({ name, meaning, remedy }) => `### \`${name}\`\n\n${meaning} **Remedy:** ${remedy}`),
  ]);
  return formatMarkdown([introduction, ...blocks].join("\n\n"));
}
