// Completes .next/standalone after `next build`.
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";

cpSync(".next/static", ".next/standalone/.next/static", { recursive: true });
if (existsSync("public")) cpSync("public", ".next/standalone/public", { recursive: true });

// On SIGTERM, Next.js would exit before the store has closed, and the last writes would miss the
// backup. This variable leaves the signal to lib/shutdown.ts. Next.js reads it before any code of
// the application runs, so the server's first line sets it.
const server = ".next/standalone/server.js";
const setting = 'process.env.NEXT_MANUAL_SIG_HANDLE = "true";';
writeFileSync(server, `${setting}\n${readFileSync(server, "utf8")}`);
