/** The `prepack` script of each published package. It fills the folder that pnpm then packs. */
import { rmSync } from "node:fs";
import { basename } from "node:path";
import { readJson } from "../shared/workspace.js";
import { stagePackage, stagingFolder } from "./stage-package.js";

const directory = process.cwd();
rmSync(stagingFolder, { recursive: true, force: true });
stagePackage({ directory, folder: basename(directory) }, stagingFolder, readJson("package.json"));
