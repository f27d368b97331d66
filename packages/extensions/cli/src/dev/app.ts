import { readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { Member } from "@octopii/core";
import { inputError } from "../errors.ts";
import { writeFileAtomic } from "../files/files.ts";
import type { Layout } from "./layout.ts";
import { type AppLaunch, closeTimeoutMs } from "./node-process.ts";
import { findFreePorts, isFree, portsFrom } from "./ports.ts";

/** An application that is ready to start. */
export interface PreparedApp {
  /** The port of the proxy. Node N listens on this port plus N. */
  readonly port: number;
  readonly launches: ReadonlyMap<number, AppLaunch>;
}

const defaultPort = 3000;

/**
 * A script that is preloaded into each application process. If `octopii dev` is killed, the IPC
 * channel closes, and the script terminates the application's process group. It removes its own
 * `--import` from `execArgv`, so that forked children do not inherit it, and unrefs the channel, so
 * that the application can still exit by itself.
 */
const stopWithSupervisor = `process.execArgv.splice(0, 2);
process.once("disconnect", () => {
  const group = process.platform === "win32" ? process.pid : -process.pid;
  setTimeout(() => process.kill(group, "SIGKILL"), ${closeTimeoutMs}).unref();
  process.kill(group);
});
process.channel?.unref();`;

/**
 * Returns the arguments that run an application's script.
 * @throws as {@link resolveLoaderArguments}.
 */
export function resolveAppArguments(script: string): string[] {
  const path = resolve(script);
  const preload = ["--import", `data:text/javascript,${encodeURIComponent(stopWithSupervisor)}`];
  const loader = resolveLoaderArguments(path, "Name the script that starts your node.");
  return [...preload, ...loader, path];
}

/**
 * Returns the options that Node.js needs to load the file at an absolute path.
 * @throws as {@link findLoader}.
 */
export function resolveLoaderArguments(path: string, remedy: string): string[] {
  const loader = findLoader(path, remedy);
  return loader === null ? [] : ["--import", loader];
}

/**
 * Returns the URL of the module to import before the file at an absolute path, or null if it needs
 * none. TypeScript runs through the project's own tsx, or else through Node.js's type stripping.
 * @param remedy - Ends the message if the file does not exist.
 * @throws `OCTOPII_CLI_INVALID_INPUT` if the file does not exist or cannot be run.
 */
export function findLoader(path: string, remedy: string): string | null {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) {
    throw inputError(`${path} is not a file. ${remedy}`);
  }
  if (!/\.[cm]?tsx?$/.test(path)) return null;
  try {
    return pathToFileURL(createRequire(path).resolve("tsx")).href;
  } catch (cause) {
    if (process.features.typescript) return null;
    const message = `Node.js cannot run ${path}, because type stripping is disabled. Install tsx in its project, or name a JavaScript file.`;
    throw inputError(message, { cause });
  }
}

/** Chooses the HTTP ports, and describes each node in `OCTOPII_*` variables. */
export async function prepareApp(
  args: readonly string[],
  layout: Layout,
  { name, members }: { readonly name: string; readonly members: readonly Member[] },
  requestedPort: number | "auto" | undefined,
): Promise<PreparedApp> {
  const port = await choosePort(requestedPort, members);
  const authority = readFileSync(layout.authority.certificate, "utf8");
  const launches = new Map<number, AppLaunch>();
  for (const { id } of members) {
    const { certificate, data } = layout.node(id);
    writeFileAtomic(join(dirname(certificate), "authority.pem"), authority, 0o644);
    const env = {
      NODE_ENV: process.env.NODE_ENV ?? "development",
      PORT: String(port + id),
      OCTOPII_CLUSTER: name,
      OCTOPII_ID: String(id),
      OCTOPII_MEMBERS: members.map((member) => `${member.id}=${member.address}`).join(),
      OCTOPII_DIRECTORY: data,
      OCTOPII_CERTIFICATES: dirname(certificate),
    };
    launches.set(id, { args, env });
  }
  return { port, launches };
}

async function choosePort(
  requested: number | "auto" | undefined,
  members: readonly Member[],
): Promise<number> {
  const count = members.length + 1;
  const isUsable = async (port: number): Promise<boolean> =>
    port <= 65_535 && !members.some(({ address }) => address.endsWith(`:${port}`)) && isFree(port);
  let first = requested === "auto" ? undefined : (requested ?? defaultPort);
  for (;;) {
    first ??= (await findFreePorts(count))[0] as number;
    if (!(await Promise.all(portsFrom(first, count).map(isUsable))).includes(false)) return first;
    if (typeof requested === "number") {
      throw inputError(
        `The application needs the ports ${first} to ${first + count - 1}, but not all are available. Choose another --port, or pass --port auto.`,
      );
    }
    first = undefined;
  }
}
