/** The Markdown half of `pnpm format`: rewraps every Markdown file in place. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDocument, listFiles, readText } from "../shared/files.js";
import { repositoryRoot } from "../shared/root.js";
import { formatMarkdown } from "./markdown.js";

for (const path of listFiles(repositoryRoot, ".", isDocument)) {
  const text = readText(path);
  const formatted = await formatMarkdown(text);
  if (formatted === text) continue;
  writeFileSync(join(repositoryRoot, path), formatted);
  console.log(`formatted ${path}`);
}
