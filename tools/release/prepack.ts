/** The `prepack` script of each published package. It fills the folder that pnpm then packs. */
import { rmSync } from "node:fs";
import { relative } from "node:path";
import { repositoryRoot } from "../shared/root.ts";
import { readJson } from "../shared/workspace.ts";
import { repositoryUrlVariable } from "./repository-url.ts";
import { stagePackage, stagingFolder } from "./stage-package.ts";

if (process.env.npm_command === "publish") {
  console.error(
    'This would publish without a repository. Run "pnpm -C tools release:publish URL" instead.',
  );
  process.exit(1);
}

const directory = process.cwd();
rmSync(stagingFolder, { recursive: true, force: true });
const path = relative(repositoryRoot, directory).replaceAll("\\", "/");
const repositoryUrl = process.env[repositoryUrlVariable];
stagePackage({ directory, path }, stagingFolder, readJson("package.json"), repositoryUrl);
