import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import type { Server } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { delimiter, join } from "node:path";
import { repositoryRoot } from "../shared/root.ts";
import { runStep } from "../shared/run.ts";
import { readJson } from "../shared/workspace.ts";
import { placeholderUrl } from "./inspect-published.ts";
import { locateTool } from "./tools.ts";

/** A Verdaccio on a loopback port. It runs until this process exits. */
export interface Registry {
  readonly url: string;
  /** An environment in which npm, pnpm and Yarn know only this registry. */
  readonly env: NodeJS.ProcessEnv;
}

/** Starts a registry that stores `@octopii/*` and reads other packages from the user's registry. */
export async function startRegistry(directory: string): Promise<Registry> {
  const uplink = await runStep({}, "npm", "config", "get", "registry", "--loglevel=error");
  const { runServer } = createRequire(import.meta.url)(locateTool("verdaccio")) as {
    runServer(config: object): Promise<Server>;
  };
  const server = await runServer({
    self_path: directory,
    storage: join(directory, "storage"),
    web: { enable: false },
    log: { type: "stdout", level: "fatal" },
    uplinks: { user: { url: uplink.trim(), timeout: "120s" } },
    packages: {
      "@octopii/*": { access: "$all", publish: "$all" },
      "**": { access: "$all", proxy: "user" },
    },
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const host = `//127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const url = `http:${host}`;

  // A new home directory has none of the user's credentials, and no cached copy of this version.
  const home = join(directory, "home");
  mkdirSync(home);
  writeFileSync(
    join(home, ".npmrc"),
    `registry=${url}\n@octopii:registry=${url}\n${host}:_authToken=local\n` +
      "audit=false\nfund=false\nupdate-notifier=false\n",
  );
  writeFileSync(
    join(home, ".yarnrc.yml"),
    `npmRegistryServer: "${url}"\nunsafeHttpWhitelist: ["127.0.0.1"]\nnpmMinimalAgeGate: 0\n` +
      "enableScripts: false\nenableTelemetry: false\n",
  );
  const folders = (process.env.PATH ?? "").split(delimiter);
  const path = folders.filter((entry) => !entry.startsWith(repositoryRoot)).join(delimiter);
  // Unset the rest. NODE_PATH would let a project resolve this repository's packages.
  const unset = Object.fromEntries(Object.keys(process.env).map((name) => [name, undefined]));
  return { url, env: { ...unset, HOME: home, PATH: path, TMPDIR: directory, NO_COLOR: "1" } };
}

/** Follows the steps of a manual release in a copy of the working tree. Returns the version. */
export async function publishCopy({ env }: Registry, cwd: string): Promise<string> {
  const selection = ["--cached", "--others", "--exclude-standard"];
  const files = await runStep({}, "git", "ls-files", "-z", ...selection);
  for (const path of files.split("\0"))
    if (path !== "" && existsSync(join(repositoryRoot, path)))
      cpSync(join(repositoryRoot, path), join(cwd, path));
  const author = ["-c", "user.name=Release check", "-c", "user.email=check@example.invalid"];
  const git = (...args: string[]) => runStep({ cwd, env }, "git", ...author, ...args);
  // The user's own environment has a pnpm store with all dependencies.
  const install = () => runStep({ cwd }, "pnpm", "install", "--frozen-lockfile");
  await git("init");
  await install();
  await runStep({ cwd, env }, "pnpm", "-C", "tools", "release:version");
  // The workflow installs the versioned commit, so the lockfile must still match.
  await install();
  const { version } = readJson<{ version: string }>(join(cwd, "packages/core/package.json"));
  await git("add", "--all");
  await git("commit", "--message", `release: ${version}`);
  await git("tag", `v${version}`);
  // Many users disable scripts in pnpm's settings, and packing must still run `prepack`.
  const hardened = { ...env, pnpm_config_ignore_scripts: "true" };
  await runStep(
    { cwd, env: hardened, timeoutMs: 900_000 },
    "pnpm",
    "-C",
    "tools",
    "release:publish",
    placeholderUrl,
  );
  // After a manual release, the workflow uploads again. It must recognize every package.
  await runStep({ cwd, env }, process.execPath, "tools/release/upload.ts", ".cache/release");
  return version;
}
