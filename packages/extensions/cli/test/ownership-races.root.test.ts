import { chownSync, mkdirSync, renameSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { giveToDirectoryOwner } from "../src/files/ownership.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const hooks = vi.hoisted(() => ({
  afterRename: (_path: string): void => undefined,
}));
vi.mock("node:fs", async (original) => {
  const fs = await original<typeof import("node:fs")>();
  return {
    ...fs,
    renameSync: (from: string, to: string) => {
      fs.renameSync(from, to);
      hooks.afterRename(from);
    },
  };
});

const service = 54_321;
const root = temporaryDirectory();

function createServiceDirectory(name: string): (file: string) => string {
  mkdirSync(join(root, name));
  chownSync(join(root, name), service, service);
  return (file) => join(root, name, file);
}

describe("a directory's owner that races with root", () => {
  beforeEach(({ skip }) => skip(process.geteuid?.() !== 0, "It needs root."));

  it("does not get the authority's key by renaming it to the certificate", async () => {
    const at = createServiceDirectory("init");
    hooks.afterRename = (from) => {
      if (from === at("authority.pem.new")) renameSync(at("authority.key"), at("authority.pem"));
    };
    await octopii("certs", "init", "--cluster", "reef", "--authority", at("."));
    expect(statSync(at("authority.pem"))).toMatchObject({ uid: 0, mode: 0o100600 });
  });

  it("does not get an older file of root by renaming it to a new one", () => {
    const at = createServiceDirectory("backup");
    const startedAt = Date.now();
    for (const name of ["backup", "secret"]) writeFileSync(at(name), name);
    utimesSync(at("secret"), 0, 0);
    giveToDirectoryOwner(at("backup"), startedAt);
    expect(statSync(at("backup")).uid).toBe(service);
    renameSync(at("secret"), at("backup"));
    giveToDirectoryOwner(at("backup"), startedAt);
    expect(statSync(at("backup")).uid).toBe(0);
  });
});
