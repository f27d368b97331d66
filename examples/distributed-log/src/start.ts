/** Runs three nodes, each in its own process: `pnpm start`. */
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { createCertificates } from "./certificates.ts";

await createCertificates("certificates");

const main = fileURLToPath(new URL("main.ts", import.meta.url));
for (const id of ["1", "2", "3"]) {
  const node = spawn(process.execPath, [...process.execArgv, main, id], { stdio: "inherit" });
  console.log(`Node ${id} has process ID ${node.pid}`);
  node.on("exit", (code, signal) => {
    console.log(`Node ${id} exited with ${signal ?? code}`);
    if (code !== 0) process.exitCode = 1;
  });
  process.on("SIGTERM", () => node.kill());
}
// The terminal sends Ctrl-C to the nodes too, so this process only waits for them.
process.on("SIGINT", () => undefined);
