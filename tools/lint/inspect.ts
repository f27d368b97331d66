import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isDocument, isTypeScript, listFiles } from "../shared/files.js";
import { inspectDeterminism } from "./determinism.js";
import { inspectDependencies, inspectLinks } from "./documents.js";
import type { Finding } from "./finding.js";
import { inspectCommentWidth, inspectProseWidth } from "./line-width.js";
import { inspectNames } from "./names.js";
import { inspectPackages } from "./packages.js";
import { inspectComments, inspectProse, inspectSize, inspectTests } from "./shape.js";
import { parse } from "./syntax.js";

/** Applies all lint rules to the repository at `root`. */
export function inspectRepository(root: string): Finding[] {
  const read = (path: string): [string, string] => [path, readFileSync(join(root, path), "utf8")];
  const sources = new Map(listFiles(root, ".", isTypeScript).map(read));
  const documents = listFiles(root, ".", isDocument).map(read);
  return [
    ...inspectDeterminism(sources),
    ...[...sources].flatMap(([path, text]) => inspectSource(path, text)),
    ...documents.flatMap(([path, text]) => [
      ...inspectLinks(root, path, text),
      ...inspectProse(path, text),
      ...inspectProseWidth(path, text),
    ]),
    ...inspectPackages(root),
    ...inspectDependencies(root),
  ];
}

/** Applies the single-file rules, except for the determinism bans. */
export function inspectSource(path: string, text: string): Finding[] {
  const file = parse(path, text);
  return [
    ...inspectSize(path, file),
    ...inspectComments(path, file),
    ...inspectCommentWidth(path, file),
    ...inspectNames(path, file),
    ...inspectTests(path, file),
  ];
}
