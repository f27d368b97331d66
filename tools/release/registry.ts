import { once } from "node:events";
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import type { Server } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { basename, delimiter, join } from "node:path";
import { isDocument, listFiles } from "../shared/files.js";
import { repositoryRoot } from "../shared/root.js";
import { readJson } from "../shared/workspace.js";
import { runStep } from "./run-step.js";
import { locateTool } from "./tools.js";

/** A Verdaccio on a loopback port. It runs until this process exits. */
export interface Registry {
  readonly url: string;
  /** An environment in which npm and pnpm know only this registry. */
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
  const folders = (process.env.PATH ?? "").split(delimiter);
  const path = folders.filter((entry) => !entry.startsWith(repositoryRoot)).join(delimiter);
  // Unset the rest. NODE_PATH would let a project resolve this repository's packages.
  const unset = Object.fromEntries(Object.keys(process.env).map((name) => [name, undefined]));
  return { url, env: { ...unset, HOME: home, PATH: path, TMPDIR: directory, NO_COLOR: "1" } };
}

/** Versions a copy of the built packages in `cwd`, publishes it, and returns the version. */
export async function publishCopy({ url, env }: Registry, cwd: string): Promise<string> {
  const paths = ["packages", ".changeset", "tools", "package.json", "pnpm-workspace.yaml"];
  for (const path of [...paths, ...listFiles(repositoryRoot, ".", isDocument)]) {
    cpSync(join(repositoryRoot, path), join(cwd, path), {
      recursive: true,
      // pnpm reads the versions of workspace dependencies through these relative links.
      verbatimSymlinks: true,
      filter: (source) => basename(source) !== ".turbo",
    });
  }
  await runStep({ cwd }, "changeset", "version");
  // The prepack script needs the root's dependencies. pnpm's own files describe the original.
  mkdirSync(join(cwd, "node_modules"), { recursive: true });
  for (const name of readdirSync(join(repositoryRoot, "node_modules")))
    if (!name.startsWith("."))
      symlinkSync(join(repositoryRoot, "node_modules", name), join(cwd, "node_modules", name));
  const options = ["--recursive", "--no-git-checks", "--registry", url];
  await runStep({ cwd, env }, "pnpm", "publish", ...options);
  return readJson<{ version: string }>(join(cwd, "packages/core/package.json")).version;
}
