/** `pnpm -C tools docs:errors`: writes the page of error codes. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../shared/root.ts";
import { errorPagePath, parseEntries, readSources, renderErrorPage } from "./error-page.ts";

const entries = parseEntries(readSources());
writeFileSync(join(repositoryRoot, errorPagePath), await renderErrorPage(entries));
console.log(`Wrote ${errorPagePath}`);
