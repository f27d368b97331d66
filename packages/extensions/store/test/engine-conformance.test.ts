import { it } from "vitest";
import { memoryEngine } from "../src/index.js";
import { engineSuite } from "./engine-suite.js";

for (const { name, run } of engineSuite({ createEngine: memoryEngine })) it(name, run);
