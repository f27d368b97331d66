import { runScenario } from "./scenario.ts";

process.stdout.write(JSON.stringify(await runScenario(process.argv[2] ?? "")));
