// Makes a handler the first code of its process to use each global, and prints those that failed.
import { guardHandler } from "@octopii/machine-common";

/** The word makes both machines check all built-in objects for changes. */
type Input = [name: string, word: "constructor"];

function use(_: unknown, [name]: Input): void {
  Reflect.get(globalThis, name);
  if (name === "Headers") new Headers({ accept: "text/html" }).get("accept");
}

async function createCommand(
  kind: string | undefined,
): Promise<(input: Input) => Promise<unknown>> {
  const definition = { name: "globals", commands: { use } };
  if (kind === "typed") {
    const { defineStateMachine } = await import("@octopii/core");
    return defineStateMachine({ ...definition, state: {}, queries: {} }).testClient().use;
  }
  if (kind === "store") {
    const { defineStore } = await import("../../src/index.ts");
    const { testStore } = await import("../../src/testing.ts");
    return (await testStore(defineStore(definition))).commands.use;
  }
  const createError = (message: string): Error => new Error(message);
  return async (input) => guardHandler("use", "all", () => use(null, input), createError);
}

const command = await createCommand(process.argv[2]);
const loaded = Reflect.get(process, "moduleLoadList") as string[];
const wasHeadersLoaded = loaded.some((name) => name.includes("undici"));
const failed: string[] = [];
// `Headers` comes first, because other globals load some of the same modules.
for (const name of ["Headers", ...Object.getOwnPropertyNames(globalThis)])
  await command([name, "constructor"]).catch(() => failed.push(name));
process.stdout.write(JSON.stringify({ wasHeadersLoaded, failed }), () => process.exit());
