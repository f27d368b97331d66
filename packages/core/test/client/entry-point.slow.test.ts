import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";

const entry = new URL("../../dist/client/index.js", import.meta.url);

// The dependency rules see only the sources, and the bundler may put more into a shared chunk.
it("loads neither Raft nor the log through the built entry point", () => {
  const script = `
    import { registerHooks } from "node:module";
    registerHooks({
      resolve(specifier, context, next) {
        console.log(specifier);
        return next(specifier, context);
      },
    });
    await import("${entry.href}");`;
  const args = ["--input-type=module", "--eval", script];
  const loaded = execFileSync(process.execPath, args, { encoding: "utf8" }).split("\n");
  expect(loaded).toContain("@octopii/rpc");
  expect(loaded.filter((name) => /^@octopii\/(raft|walrus)/.test(name))).toEqual([]);
}, 60_000);
