import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { reservePorts } from "../src/reserve-ports.ts";

it("gives no port to two callers, in this process or another", async () => {
  const own = (await Promise.all([reservePorts(3), reservePorts(3)])).flat();
  const source = new URL("../src/reserve-ports.ts", import.meta.url);
  const program = `import { reservePorts } from "${source}";
    console.log(JSON.stringify(await reservePorts(3)));`;
  const args = ["--input-type=module", "--eval", program];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  expect(new Set([...own, ...JSON.parse(stdout)]).size).toBe(9);
});
