/** The Markdown half of `pnpm -C tools format`: rewraps every Markdown file in place. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDocument, listFiles, readText } from "../shared/files.ts";
import { repositoryRoot } from "../shared/root.ts";
import { formatMarkdown } from "./markdown.ts";

for (const path of listFiles(repositoryRoot, ".", isDocument)) {
  const text = readText(path);
  const formatted = await formatMarkdown(text);
  if (formatted === text) continue;
  writeFileSync(join(repositoryRoot, path), formatted);
  console.log(`formatted ${path}`);
}
