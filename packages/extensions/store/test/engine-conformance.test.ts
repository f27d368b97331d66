import { it } from "vitest";
import { engineSuite } from "../src/conformance.js";
import { memoryEngine } from "../src/index.js";

for (const { name, run } of engineSuite({ createEngine: memoryEngine })) it(name, run);
