import { isDocument, isTypeScript, listFiles, readText } from "../shared/files.ts";
import { repositoryRoot as root } from "../shared/root.ts";
import { listPackages } from "../shared/workspace.ts";
import {
  inspectAddresses,
  inspectDependencies,
  inspectImports,
  inspectLinks,
  inspectWidth,
} from "./documents.ts";
import { inspectErrorMessages } from "./error-messages.ts";
import { inspectPackages } from "./packages.ts";

/** Blanks the code, so that the comments can be checked like Markdown. */
const keepComments = (text: string) => text.replace(/^(?!\s*(\/\/|\/?\*)).*$/gm, "");
const isText = (path: string) =>
  /\.([cm]?[jt]sx?|md|json|ya?ml|toml|html|service|sh|go|mod)$|Dockerfile$|^\.ci\//.test(path);

const installed = listPackages(root).flatMap(({ manifest }) =>
  Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies }),
);

const problems = [
  ...listFiles(root, ".", isText).flatMap((path) => inspectAddresses(path, readText(path))),
  ...listFiles(root, ".", isTypeScript).flatMap((path) => [
    ...inspectWidth(path, keepComments(readText(path))),
    ...inspectErrorMessages(path, readText(path)),
  ]),
  ...listFiles(root, ".", isDocument).flatMap((path) => [
    ...inspectLinks(root, path, readText(path)),
    ...inspectImports(path, readText(path)),
    ...inspectWidth(path, readText(path)),
  ]),
  ...inspectPackages(root),
  ...inspectDependencies(
    readText("pnpm-workspace.yaml"),
    installed,
    readText("docs/dependencies.md"),
  ),
];
for (const problem of problems) console.error(problem);
console.log(`${problems.length} problems`);
process.exitCode = problems.length === 0 ? 0 : 1;
