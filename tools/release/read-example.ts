import { parseCodeBlocks } from "../docs/code-blocks.ts";

/** The first example of a package's README. */
export interface Example {
  /** The packages on the README's `npm install` line. */
  readonly packages: readonly string[];
  readonly language: string;
  readonly code: string;
}

/** Reads the install line, and the first `ts` or `sh` block after it. */
export function readExample(path: string): Example {
  const [install, example] = parseCodeBlocks(path).filter(
    ({ language }) => language === "ts" || language === "sh",
  );
  const names = /^npm install (.+)/.exec(install?.code ?? "")?.[1];
  if (names === undefined || example === undefined)
    throw new Error("The README needs a block with `npm install`, and then a ts or sh example.");
  const packages = names.split(" ").filter((word) => !word.startsWith("-"));
  return { packages, language: example.language, code: example.code };
}
