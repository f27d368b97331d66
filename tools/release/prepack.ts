/** The `prepack` script of each published package. It fills the folder that pnpm then packs. */
import { rmSync } from "node:fs";
import { relative } from "node:path";
import { repositoryRoot } from "../shared/root.js";
import { readJson } from "../shared/workspace.js";
import { stagePackage, stagingFolder } from "./stage-package.js";

const directory = process.cwd();
rmSync(stagingFolder, { recursive: true, force: true });
const path = relative(repositoryRoot, directory).replaceAll("\\", "/");
stagePackage({ directory, path }, stagingFolder, readJson("package.json"));
