import { cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { parseCodeBlocks } from "../../docs/code-blocks.ts";
import { listFiles, readText } from "../../shared/files.ts";
import { findProgram } from "../../shared/find-program.ts";
import { isRegistryReachable, registryEnv } from "../../shared/registry.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { runChecked, runStep } from "../../shared/run.ts";
import { listEntries, listPublicPackages } from "../../shared/workspace.ts";
import { packPrebuilt } from "../pack-prebuilt.ts";
import { resolveThirdParty } from "../vendor-packages.ts";

const timeout = 900_000;
const blocks = ["README.md", "packages/walrus/README.md", "packages/rpc/README.md"].flatMap(
  (page) => parseCodeBlocks(page),
);

const packages = listPublicPackages(repositoryRoot);
const imports = packages
  .map(({ manifest }) => `import "${listEntries(manifest)[0]?.specifier}";`)
  .join("\n");

/** Commits the working tree to a new repository, because this copy may have no `.git`. */
async function commitSource(cwd: string): Promise<void> {
  // In a worktree, `.git` is a file, through which the copy would commit to the real repository.
  for (const path of listFiles(repositoryRoot, ".", (path) => path !== ".git"))
    cpSync(join(repositoryRoot, path), join(cwd, path));
  await runStep({ cwd }, "git", "init");
  await runStep({ cwd }, "git", "add", "--all");
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  await runStep({ cwd }, "git", ...author, "commit", "--no-gpg-sign", "--message=test");
}

/** Each returns the options of every install, and the package to install. */
const sources = {
  "the git URL": async (root: string) => {
    await commitSource(join(root, "source"));
    return ["--allow-git=all", `git+${pathToFileURL(join(root, "source"))}`] as const;
  },
  "the prebuilt tarball": async (root: string) =>
    ["--ignore-scripts", await packPrebuilt(root)] as const,
};

it.for(Object.entries(sources))(
  "runs the README's examples after installing %s",
  { timeout },
  async ([, prepare], { skip }) => {
    skip(findProgram("git") === null, "git is not installed.");
    skip(!(await isRegistryReachable()), "The npm registry is unreachable.");

    const root = createTestDirectory();
    const cwd = join(root, "project");
    const [option, spec] = await prepare(root);
    mkdirSync(cwd);
    writeFileSync(join(cwd, "package.json"), "{}");
    const context = { cwd, env: registryEnv, timeoutMs: timeout };
    const install = (...specs: string[]) =>
      runStep(context, "npm", "install", "--no-audit", option, ...specs);

    expect(blocks.some((block) => /^npm install git\+URL/m.test(block.code))).toBe(true);
    await install(spec);
    // A later install must keep the links to the packages.
    const added = resolveThirdParty({ "@types/node": "catalog:", "@trpc/server": "catalog:" });
    await install(...Object.entries(added).map((entry) => entry.join("@")));
    expect(readText(cwd, "node_modules/@octopii/core/package.json")).not.toContain("./src/");

    const examples = blocks.filter(({ flags }) => flags.includes("run"));
    const files = examples.map(({ source }, index) => {
      writeFileSync(join(cwd, `example-${index}.mts`), source);
      return `example-${index}.mts`;
    });
    const tsc = join(repositoryRoot, "node_modules/typescript-native/bin/tsc");
    const options = ["--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node"];
    await runStep(context, process.execPath, tsc, ...options, ...files);
    const outputs: string[] = [];
    for (const file of files) {
      const program = file.replace(".mts", ".mjs");
      const result = await runChecked(
        { cwd, env: { HOME: root }, timeoutMs: 60_000 },
        process.execPath,
        [program],
      );
      outputs.push(result.stdout.trim());
    }
    expect(outputs).toEqual(["2\nHello", "1 tea\n2 coffee", "Hello, Ada"]);

    await runStep(context, process.execPath, "--input-type=module", "--eval", imports);
    expect(await runStep(context, "npm", "exec", "--no", "--", "octopii", "--help")).toContain(
      "status",
    );
    const version = await runStep(context, "npm", "exec", "--no", "--", "octopii", "--version");
    expect(version).toMatch(spec.startsWith("git+") ? /^[\d.]+\+[\da-f]{8}$/m : /^\d+\.\d+\.\d+/);
  },
);

it.for(["npm", "pnpm"])(
  "follows the install page's commands for the tarball with %s",
  { timeout },
  async (manager, { skip }) => {
    skip(!(await isRegistryReachable()), "The npm registry is unreachable.");
    const cwd = createTestDirectory();
    writeFileSync(join(cwd, "package.json"), '{ "name": "app", "version": "1.0.0" }');
    const tarball = await packPrebuilt(createTestDirectory());
    const context = { cwd, env: registryEnv, timeoutMs: timeout };
    const block = parseCodeBlocks("docs/install.md").find(
      ({ code }) => code.startsWith(`${manager} `) && code.includes(".tgz"),
    );
    const replaceWord = (word: string) => {
      if (word.endsWith(".tgz")) return tarball;
      if (!word.endsWith("/core")) return word.replaceAll("'", "");
      return packages.map(({ folder }) => word.replace(/core$/, folder));
    };
    for (const line of block?.code.trim().split("\n") ?? [])
      await runStep(context, manager, ...line.split(" ").slice(1).flatMap(replaceWord));
    const [trpc] = Object.entries(resolveThirdParty({ "@trpc/server": "catalog:" }));
    await runStep(context, manager, "add", `${trpc?.join("@")}`);

    if (manager === "pnpm") {
      // In a fresh clone, the links' targets do not exist until the same install creates them.
      rmSync(join(cwd, "node_modules"), { recursive: true });
      await runStep(context, "pnpm", "install", "--frozen-lockfile");
    } else {
      await runStep(context, "npm", "ls", "--all");
      const { stdout } = await runChecked(context, "npm", ["sbom", "--sbom-format=spdx"]);
      expect(JSON.parse(stdout).packages).toEqual(
        expect.arrayContaining(
          packages.map(({ manifest: { name, version } }) =>
            expect.objectContaining({ name, versionInfo: version }),
          ),
        ),
      );
    }
    await runStep(context, process.execPath, "--input-type=module", "--eval", imports);
    expect(await runStep(context, manager, "exec", "--", "octopii", "--help")).toContain("status");
  },
);
