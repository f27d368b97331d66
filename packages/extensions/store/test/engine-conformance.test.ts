import { engineSuite } from "@octopii/test-helpers/engine-suite";
import { it } from "vitest";
import { memoryEngine } from "../src/index.ts";

for (const { name, run } of engineSuite({ createEngine: memoryEngine })) it(name, run);
