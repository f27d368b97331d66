import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { describe, expect, it } from "vitest";
import { findProgram } from "../../shared/find-program.ts";
import { repositoryRoot } from "../../shared/root.ts";

/** Runs a copy of the script with basic shell tools, no apt-get, and a fake micromamba. */
function install(micromamba: string): { status: number | null; stdout: string; linked: string[] } {
  const directory = createTestDirectory();
  const bin = join(directory, "bin");
  const script = join(directory, ".ci/install-tools");
  mkdirSync(bin);
  cpSync(join(repositoryRoot, ".ci/install-tools"), script);
  for (const name of ["bash", "chmod", "dirname", "ln", "mkdir", "tail", "timeout", "touch"])
    symlinkSync(findProgram(name) ?? name, join(bin, name));
  writeFileSync(join(bin, "micromamba"), `#!/bin/sh\n${micromamba}\n`, { mode: 0o755 });
  const { status, stdout } = spawnSync(script, { encoding: "utf8", env: { PATH: bin } });
  return { status, stdout, linked: readdirSync(join(directory, ".cache/tools/bin")) };
}

describe(".ci/install-tools", () => {
  const reason = "The script installs programs only on Linux.";

  it("links the programs that it installed, but not their dependencies", ({ skip }) => {
    skip(process.platform !== "linux", reason);
    const { linked } = install(
      'mkdir -p "$4/bin" && cd "$4/bin" && touch node kube-apiserver && chmod +x node kube-apiserver',
    );
    expect(linked).toContain("kube-apiserver");
    expect(linked).not.toContain("node");
  });

  it("prints the cause and a warning, and exits with 0, if an installation fails", ({ skip }) => {
    skip(process.platform !== "linux", reason);
    const { status, stdout } = install("echo no route to the channel >&2; exit 1");
    expect(status).toBe(0);
    expect(stdout).toContain("no route to the channel");
    expect(stdout).toContain("warning: kube-apiserver is not installed");
  });
});
