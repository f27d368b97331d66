/** `pnpm check:conventions`: checks the conventions for which Biome and oxlint have no rule. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isDocument, isTypeScript, listFiles } from "../shared/files.js";
import { repositoryRoot as root } from "../shared/root.js";
import { listPackages } from "../shared/workspace.js";
import { inspectAddresses, inspectDependencies, inspectLinks, inspectWidth } from "./documents.js";
import { inspectErrorMessages } from "./error-messages.js";
import { inspectPackages } from "./packages.js";

const read = (path: string) => readFileSync(join(root, path), "utf8");
/** Blanks the code, so that the comments can be checked like Markdown. */
const keepComments = (text: string) => text.replace(/^(?!\s*(\/\/|\/?\*)).*$/gm, "");
const isText = (path: string) =>
  /\.([cm]?[jt]sx?|md|json|ya?ml|toml|html|service|sh|go|mod)$|Dockerfile$|^\.ci\//.test(path);

const installed = listPackages(root).flatMap(({ manifest }) =>
  Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies }),
);

const problems = [
  ...listFiles(root, ".", isText).flatMap((path) => inspectAddresses(path, read(path))),
  ...listFiles(root, ".", isTypeScript).flatMap((path) => [
    ...inspectWidth(path, keepComments(read(path))),
    ...inspectErrorMessages(path, read(path)),
  ]),
  ...listFiles(root, ".", isDocument).flatMap((path) => [
    ...inspectLinks(root, path, read(path)),
    ...inspectWidth(path, read(path)),
  ]),
  ...inspectPackages(root),
  ...inspectDependencies(read("pnpm-workspace.yaml"), installed, read("docs/dependencies.md")),
];
for (const problem of problems) console.error(problem);
console.log(`${problems.length} problems`);
process.exitCode = problems.length === 0 ? 0 : 1;
