import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { listEntries, listPackages, toSourcePath } from "../../shared/workspace.js";
import { type DependencyReport, inspectImports } from "../dependency-rules.js";

/** A source text and the rules that must report it. The list is empty if the file is allowed. */
interface Fixture {
  readonly text: string;
  readonly rules: readonly string[];
}

const value = (specifier: string) =>
  `import * as it from "${specifier}";\nexport const kept: unknown = it;\n`;
const type = (specifier: string) =>
  `import type * as it from "${specifier}";\nexport type Kept = typeof it;\n`;
const inline = (specifier: string) => `export type Inline = typeof import("${specifier}");\n`;
const lazy = (specifier: string) =>
  `export const load = (): Promise<unknown> => import("${specifier}");\n`;
const all = (...names: string[]) => names.map((name) => `import "@octopii/${name}";\n`).join("");
const forbidden = (text: string, ...rules: string[]): Fixture => ({ text, rules });
const allowed = (text: string): Fixture => ({ text, rules: [] });

const fixtures: Record<string, Fixture> = {
  // Components do not import each other.
  "packages/raft/src/to-component.ts": forbidden(value("@octopii/walrus"), "packages-raft"),
  "packages/raft/src/to-component-type.ts": forbidden(type("@octopii/walrus"), "packages-raft"),
  "packages/raft/src/to-component-lazy.ts": forbidden(lazy("@octopii/walrus"), "packages-raft"),
  "packages/rpc/src/component-to-core.ts": forbidden(value("@octopii/core"), "packages-rpc"),
  "packages/walrus/src/component-to-testing.ts": forbidden(
    value("@octopii/testing"),
    "packages-walrus",
  ),
  "packages/shipping-lane/src/component-to-rpc.ts": forbidden(
    value("@octopii/rpc"),
    "packages-shipping-lane",
  ),
  "packages/transport-tcp/src/component-to-transport.ts": forbidden(
    value("@octopii/transport-quic"),
    "packages-transport-tcp",
  ),
  "packages/transport-quic/src/component-to-certificates.ts": forbidden(
    value("@octopii/certificates"),
    "packages-transport-quic",
  ),
  "packages/certificates/src/component-to-cli.ts": forbidden(
    value("@octopii/cli"),
    "packages-certificates",
  ),
  "packages/shipping-lane/src/component-to-transport.ts": forbidden(
    value("@octopii/transport-tcp"),
    "packages-shipping-lane",
  ),
  "packages/raft/src/component-to-system.ts": allowed(value("@octopii/system")),
  // Any package may import the types of interfaces, which imports nothing itself.
  "packages/raft/src/runtime-interfaces.ts": forbidden(
    value("@octopii/interfaces"),
    "interfaces-are-types",
  ),
  "packages/raft/src/reexport-interfaces.ts": forbidden(
    `export * from "@octopii/interfaces";\n`,
    "interfaces-are-types",
  ),
  "packages/core/src/runtime-interfaces.ts": forbidden(
    value("@octopii/interfaces"),
    "interfaces-are-types",
  ),
  "packages/raft/src/type-interfaces.ts": allowed(type("@octopii/interfaces")),
  "packages/raft/src/typeof-interfaces.ts": allowed(inline("@octopii/interfaces")),
  "packages/raft/src/type-then-value.ts": forbidden(
    type("@octopii/interfaces") + value("@octopii/interfaces"),
    "interfaces-are-types",
  ),
  "packages/raft/src/value-then-type.ts": forbidden(
    value("@octopii/interfaces") + type("@octopii/interfaces"),
    "interfaces-are-types",
  ),
  "packages/raft/src/lazy-interfaces.ts": forbidden(
    lazy("@octopii/interfaces"),
    "interfaces-are-types",
  ),
  "packages/interfaces/src/to-system.ts": forbidden(type("@octopii/system"), "packages-interfaces"),
  "packages/interfaces/src/to-node.ts": forbidden(type("node:net"), "interfaces-without-node"),
  // testing and system import no component.
  "packages/testing/src/testing-to-core.ts": forbidden(value("@octopii/core"), "packages-testing"),
  "packages/testing/src/testing-to-raft.ts": forbidden(type("@octopii/raft"), "packages-testing"),
  "packages/testing/src/testing-to-system.ts": forbidden(
    value("@octopii/system"),
    "packages-testing",
  ),
  "packages/system/src/system-to-raft.ts": forbidden(value("@octopii/raft"), "packages-system"),
  // core imports components directly, and transports lazily.
  "packages/core/src/core-to-components.ts": allowed(
    all("raft", "walrus", "rpc", "shipping-lane", "certificates", "system"),
  ),
  "packages/core/src/core-to-transport.ts": allowed(all("transport-quic", "transport-tcp")),
  "packages/rpc/src/to-peer-mixed.ts": forbidden(
    inline("@octopii/transport-quic") + value("@octopii/transport-quic"),
    "lazy-rpc",
    "rpc-optional-peers",
  ),
  "packages/rpc/src/service/adapters/load-transport.ts": allowed(
    inline("@octopii/transport-quic") +
      lazy("@octopii/transport-quic") +
      type("@octopii/transport-tcp"),
  ),
  "packages/rpc/src/to-peer.ts": forbidden(
    value("@octopii/transport-tcp"),
    "lazy-rpc",
    "rpc-optional-peers",
  ),
  "packages/rpc/src/opentelemetry/index.ts": allowed("export const bridge = 1;\n"),
  "packages/rpc/src/to-bridge.ts": forbidden(
    value("./opentelemetry/index.js"),
    "rpc-opentelemetry",
  ),
  "packages/core/src/core-to-testing.ts": forbidden(value("@octopii/testing"), "packages-core"),
  "packages/core/src/core-to-simulator.ts": forbidden(value("@octopii/simulator"), "packages-core"),
  "packages/cli/src/cli-to-any.ts": allowed(value("@octopii/core") + lazy("@octopii/simulator")),
  "packages/simulator/src/simulator-to-any.ts": allowed(
    value("@octopii/core") + lazy("@octopii/testing"),
  ),
  // The registry.
  "packages/walrus/src/listed-npm.ts": allowed(value("xxhash-wasm")),
  "packages/raft/src/other-npm.ts": forbidden(value("xxhash-wasm"), "npm-raft"),
  "packages/interfaces/src/other-npm.ts": forbidden(type("xxhash-wasm"), "npm-interfaces"),
  "packages/cli/src/other-npm.ts": forbidden(value("xxhash-wasm"), "npm-cli"),
  "packages/core/src/lazy-missing-npm.ts": forbidden(lazy("missing-package"), "resolvable"),
  "packages/core/src/missing-npm.ts": forbidden(value("missing-package"), "resolvable"),
  // Other packages' files.
  "packages/core/src/deep-relative.ts": forbidden(
    value("../../raft/src/inner.js"),
    "no-deep-import",
  ),
  "packages/core/src/entry-relative.ts": forbidden(
    value("../../raft/src/index.js"),
    "no-deep-import",
  ),
  "packages/core/src/deep-by-name.ts": forbidden(value("@octopii/raft/src/inner.js"), "resolvable"),
  "packages/core/src/deep-dist.ts": forbidden(value("@octopii/raft/dist/inner.js"), "resolvable"),
  "packages/raft/src/source-to-test.ts": forbidden(
    value("../test/inner.test.js"),
    "packages-raft",
    "source-without-tests",
  ),
  "packages/raft/src/source-to-script.ts": forbidden(
    value("../../../tools/tool.js"),
    "source-without-tests",
  ),
  // Tests.
  "packages/raft/test/inner.test.ts": allowed(
    all("testing", "certificates", "transport-quic", "transport-tcp") + value("../src/inner.js"),
  ),
  "packages/raft/test/component.test.ts": forbidden(value("@octopii/walrus"), "tests-raft"),
  "packages/raft/test/runtime-interfaces.test.ts": forbidden(
    value("@octopii/interfaces"),
    "interfaces-are-types",
  ),
  "packages/raft/test/deep.test.ts": forbidden(
    value("../../testing/src/inner.js"),
    "no-deep-import",
  ),
  "packages/testing/test/core.test.ts": forbidden(value("@octopii/core"), "tests-testing"),
  "packages/core/test/components.test.ts": allowed(
    value("@octopii/walrus") + lazy("@octopii/testing"),
  ),
  // Outside the packages.
  "examples/wal/src/main.ts": allowed(value("@octopii/walrus") + lazy("./other.js")),
  "examples/wal/src/other.ts": forbidden(
    value("../../../packages/walrus/src/index.js"),
    "no-deep-import-outside",
  ),
  "examples/wal/src/neighbour.ts": forbidden(value("../../../tools/tool.js"), "examples-are-users"),
  "bench/src/deep.ts": forbidden(
    value("../../packages/walrus/src/inner.js"),
    "no-deep-import-outside",
  ),
  "tools/tool.ts": allowed(value("../packages/raft/src/inner.js")),
  // Cycles are reported once, at their first file.
  "packages/raft/src/cycle-a.ts": forbidden(value("./cycle-b.js"), "no-cycle"),
  "packages/raft/src/cycle-b.ts": allowed(value("./cycle-a.js")),
  "packages/raft/src/type-cycle-a.ts": forbidden(type("./type-cycle-b.js"), "no-cycle"),
  "packages/raft/src/type-cycle-b.ts": allowed(value("./type-cycle-a.js")),
  "tools/cycle-a.ts": forbidden(type("./cycle-b.js"), "no-cycle"),
  "tools/cycle-b.ts": allowed(type("./cycle-a.js")),
  // The layers of core.
  "packages/core/src/types/leaf.ts": allowed("export {};\n"),
  "packages/core/src/protocol/leaf.ts": allowed("export {};\n"),
  "packages/core/src/machines/down.ts": allowed(
    value("../protocol/leaf.js") + type("../types/leaf.js"),
  ),
  "packages/core/src/network/up.ts": forbidden(value("../protocol/leaf.js"), "core-layer-network"),
  "packages/core/src/runtime/up-type.ts": forbidden(
    type("../protocol/leaf.js"),
    "core-layer-runtime",
  ),
  "packages/core/src/storage/sideways.ts": forbidden(
    type("../network/up.js"),
    "core-layer-storage",
  ),
  "packages/store/src/data/engine/up.ts": forbidden(type("../../index.js"), "store-layer"),
  "packages/core/src/client/to-index.ts": forbidden(type("../index.js"), "core-layer-client"),
  "packages/core/src/misc/leaf.ts": allowed("export {};\n"),
  "packages/core/test/misc.test.ts": forbidden(value("../src/misc/leaf.js"), "core-known-folder"),
  // These files form no cycle, but their folders do.
  "packages/core/src/server/left/a.ts": allowed(type("../right/b.js")),
  "packages/core/src/server/left/b.ts": allowed("export {};\n"),
  "packages/core/src/server/right/a.ts": allowed(type("../left/b.js")),
  "packages/core/src/server/right/b.ts": allowed("export {};\n"),
  // Private bundled packages.
  "packages/raft/src/to-common.ts": allowed(value("@octopii/common")),
  "packages/transport-tcp/src/to-shared.ts": allowed(value("@octopii/transport-common")),
  "packages/testing/src/to-shared.ts": forbidden(
    value("@octopii/transport-common"),
    "packages-testing",
  ),
  "examples/wal/src/private.ts": forbidden(value("@octopii/common"), "examples-are-users"),
  // A package that the rules do not list.
  "packages/unlisted/src/index.ts": forbidden(value("@octopii/raft"), "known-package"),
};

let root = "";
let seen: DependencyReport;

function write(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

/** Creates a workspace with the real manifests, stub sources and one registry package. */
function createWorkspace(): void {
  for (const { folder, directory, manifest } of listPackages(repositoryRoot)) {
    mkdirSync(join(root, "packages", folder), { recursive: true });
    cpSync(join(directory, "package.json"), join(root, "packages", folder, "package.json"));
    for (const { file } of listEntries(manifest))
      write(`packages/${folder}/${toSourcePath(file)}`, "export {};\n");
    write(`packages/${folder}/src/inner.ts`, "export const inner = 1;\n");
  }
  write(
    "packages/unlisted/package.json",
    `{ "name": "@octopii/unlisted", "version": "0.0.0", "type": "module" }\n`,
  );
  write("package.json", `{ "name": "fixture", "private": true, "type": "module" }\n`);
  mkdirSync(join(root, "node_modules"));
  symlinkSync(
    join(repositoryRoot, "packages/walrus/node_modules/xxhash-wasm"),
    join(root, "node_modules/xxhash-wasm"),
  );
}

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), "octopii-imports-"));
  createWorkspace();
  for (const [path, { text }] of Object.entries(fixtures)) write(path, text);
  seen = await inspectImports(root);
}, 60_000);

afterAll(() => rmSync(root, { recursive: true, force: true }));

describe("the dependency rules", () => {
  it.each(Object.entries(fixtures))("%s", (path, { rules }) => {
    const broken = seen.violations.filter(({ from }) => from === path).map(({ rule }) => rule);
    expect([...new Set(broken)].sort()).toEqual([...rules].sort());
  });

  it("rejects a cycle between folders of core, even through type imports", () => {
    const cycles = seen.violations.filter(({ rule }) => rule === "core-no-folder-cycle");
    expect(new Set(cycles.flatMap(({ from, to }) => [from, to]))).toEqual(
      new Set(["packages/core/src/server/left", "packages/core/src/server/right"]),
    );
  });

  it("reports nothing but the fixtures", () => {
    const others = seen.violations
      .filter(({ rule }) => rule !== "core-no-folder-cycle")
      .map(({ from }) => from)
      .filter((path) => fixtures[path] === undefined);
    expect(others).toEqual([]);
  });

  it("reads every TypeScript file and its imports", () => {
    expect(seen.unread).toEqual([]);
    expect(seen.files).toBeGreaterThan(Object.keys(fixtures).length);
    expect(seen.imports).toBeGreaterThan(Object.keys(fixtures).length);
  });
});
