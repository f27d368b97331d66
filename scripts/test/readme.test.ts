import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import * as fsPromises from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ModuleKind, ScriptTarget, transpileModule } from "typescript";
import { describe, expect, it, vi } from "vitest";
import * as certificates from "../../packages/certificates/src/index.js";
import { octopii } from "../../packages/cli/test/support/in-process.js";
import * as core from "../../packages/core/src/index.js";
import * as runtime from "../../packages/core/src/runtime/index.js";
import type { Transport } from "../../packages/interfaces/src/index.js";
import * as conformance from "../../packages/raft/src/conformance/index.js";
import * as raft from "../../packages/raft/src/index.js";
import * as rpc from "../../packages/rpc/src/index.js";
import * as shippingLane from "../../packages/shipping-lane/src/index.js";
import * as simulator from "../../packages/simulator/src/index.js";
import * as store from "../../packages/store/src/index.js";
import * as transportQuic from "../../packages/transport-quic/src/index.js";
import * as transportTcp from "../../packages/transport-tcp/src/index.js";
import * as walrus from "../../packages/walrus/src/index.js";
import { repositoryRoot } from "../lib/root.js";
import { reservePort } from "../suite/reserve-ports.js";

/** Returns the TypeScript code blocks of a README, in order. */
function readExamples(readme: string): string[] {
  const text = readFileSync(join(repositoryRoot, readme), "utf8");
  return [...text.matchAll(/```ts\n(.*?)```/gs)].map(([, code]) => code ?? "");
}

/** Runs an example with its imports resolved from `modules`, and returns the logged values. */
async function runExample(
  code: string,
  modules: Readonly<Record<string, object>>,
): Promise<unknown[]> {
  const { outputText } = transpileModule(code, {
    compilerOptions: { module: ModuleKind.ESNext, target: ScriptTarget.ES2022 },
  });
  const body = outputText.replace(
    /^import (\{[^}]*\}) from "(.*?)";$/gm,
    (_, names: string, from: string) => {
      if (!(from in modules))
        throw new Error(`The example imports "${from}", which the test does not provide.`);
      return `const ${names} = modules["${from}"];`;
    },
  );
  const printed: unknown[] = [];
  const AsyncFunction = (async () => undefined).constructor as new (
    ...source: string[]
  ) => (...values: unknown[]) => Promise<void>;
  await new AsyncFunction("modules", "console", body)(modules, {
    log: (value: unknown) => printed.push(value),
  });
  return printed;
}

describe("the README of @octopii/raft", () => {
  const [group = "", suite = ""] = readExamples("docs/reference/raft.md");

  it("runs the three-replica example", async () => {
    const printed = await runExample(group, {
      "@octopii/raft": raft,
      "@octopii/raft/conformance": conformance,
    });
    expect(printed).toEqual([7]);
  });

  it("passes every case of the conformance suite example", async () => {
    const cases: { name: string; run: () => Promise<void> }[] = [];
    const nodeTest = {
      test: (name: string, run: () => Promise<void>) => cases.push({ name, run }),
    };
    await runExample(suite, { "node:test": nodeTest, "@octopii/raft/conformance": conformance });
    expect(cases.length).toBeGreaterThan(20);
    for (const { run } of cases) await run();
  });
});

describe("the README of @octopii/rpc", () => {
  it("runs the streaming example", async () => {
    const directory = mkdtempSync(join(tmpdir(), "octopii-readme-"));
    try {
      const code = readExamples("docs/reference/rpc.md")
        .find((example) => example.includes("bidiStream"))
        ?.replaceAll("dev: true", `dev: true, certificates: ${JSON.stringify(directory)}`);
      expect(await runExample(code ?? "", { "@octopii/rpc": rpc })).toEqual([12]);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});

describe("the README of @octopii/walrus", () => {
  it("runs the example twice in the same directory", async () => {
    const directory = mkdtempSync(join(tmpdir(), "octopii-readme-"));
    try {
      const [example = ""] = readExamples("docs/reference/walrus.md");
      for (let run = 1; run <= 2; run++) {
        const printed = await runExample(example.replace("data/log", directory), {
          "@octopii/walrus": walrus,
        });
        expect(printed, `run ${run}`).toEqual(["first", "second, corrected", 2]);
      }
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});

describe("the README of @octopii/store", () => {
  const examples = readExamples("docs/reference/store.md");

  it("starts with a counter of at most 15 lines", () => {
    expect(examples[0]?.trimEnd().split("\n").length).toBeLessThanOrEqual(15);
  });

  it.each([
    ['name: "counter"', 1],
    ["isStoreRejection<", 0],
  ])("runs the example with %s", async (word, printed) => {
    const directory = mkdtempSync(join(tmpdir(), "octopii-readme-"));
    const startNode = (definition: store.StoreDefinition) =>
      store.startNode(definition, { directory, listenAddress: "127.0.0.1:0" });
    const zod = createRequire(join(repositoryRoot, "packages/store/package.json"))("zod");
    const modules = { "@octopii/store": { ...store, startNode }, zod };
    try {
      const code = examples.find((one) => one.includes(word)) ?? "";
      expect(await runExample(code, modules)).toEqual([printed]);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});

describe("the README of @octopii/core", () => {
  const find = (word: string): string =>
    readExamples("docs/reference/core.md").find((code) => code.includes(word)) ?? "";

  it("runs the runtime example", async () => {
    const directory = mkdtempSync(join(tmpdir(), "octopii-readme-"));
    try {
      const work = join(directory, "work.mjs");
      writeFileSync(work, "export const max = (numbers) => Math.max(...numbers);\n");
      const code = find("createRuntime").replace(
        'new URL("./work.js", import.meta.url)',
        JSON.stringify(pathToFileURL(work).href),
      );
      expect(await runExample(code, { "@octopii/core/runtime": runtime })).toEqual([3, 4]);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  it("runs the custom RPC methods example", async () => {
    const members = [{ id: 1, address: "127.0.0.1:7001" }];
    const options = {
      id: 1,
      cluster: "shop",
      directory: "none",
      members,
      credentials: { certificate: "", privateKey: "", authorities: "" },
    };
    const code = `${find("createRouter").replace(/^export /gm, "")}\nconsole.log(greetingNode(${JSON.stringify(options)}).id);`;
    expect(await runExample(code, { "@octopii/core": core, "@octopii/rpc": rpc })).toEqual([1]);
  });
});

describe("the READMEs of the transports and of @octopii/certificates", () => {
  const modules = {
    "@octopii/certificates": certificates,
    "@octopii/transport-quic": transportQuic,
    "@octopii/transport-tcp": transportTcp,
  };

  it.each(["quic", "tcp"])("runs the two-node example on %s", async (kind) => {
    const [example = ""] = readExamples(`docs/reference/transport-${kind}.md`);
    expect(await runExample(example, modules)).toEqual(["hello, node-2"]);
  });

  it.each(["quic", "tcp"])(
    "runs the two-process example on %s with files from `octopii certs`",
    async (kind) => {
      const directory = mkdtempSync(join(tmpdir(), "octopii-readme-"));
      const opened: Transport[] = [];
      const create =
        kind === "quic" ? transportQuic.createQuicTransport : transportTcp.createTcpTransport;
      const keep = (options: Parameters<typeof create>[0]): Transport => {
        opened.push(create(options));
        return opened.at(-1) as Transport;
      };
      try {
        const authority = join(directory, "authority");
        await octopii("certs", "init", "--cluster", "orders", "--authority", authority);
        for (const id of ["1", "2"])
          await octopii(
            "certs",
            "issue",
            "--node",
            id,
            "--authority",
            authority,
            "--out",
            directory,
          );
        const [, example = ""] = readExamples(`docs/reference/transport-${kind}.md`);
        const port = await reservePort();
        const run = (id: string): Promise<unknown[]> =>
          runExample(
            example.replace("process.argv.slice(2)", JSON.stringify([id, `127.0.0.1:${port}`])),
            {
              ...modules,
              "node:fs": {
                readFileSync: (file: string) => readFileSync(join(directory, file), "utf8"),
              },
              [`@octopii/transport-${kind}`]: {
                createQuicTransport: keep,
                createTcpTransport: keep,
              },
            },
          );
        await run("1");
        const printed = await run("2");
        await vi.waitFor(() => expect(printed).toEqual(["hello, node-2"]), { timeout: 10_000 });
      } finally {
        await Promise.all(opened.map((transport) => transport.close()));
        rmSync(directory, { recursive: true });
      }
    },
  );

  it("runs the certificates example", async () => {
    const [example = ""] = readExamples("docs/reference/certificates.md");
    const printed = await runExample(example.replace(/^export /gm, ""), modules);
    expect(printed).toEqual([
      ["octopii://orders/node/1"],
      expect.stringMatching(/^The certificate of 'alpha' is valid for 36\d days\.$/),
    ]);
  });
});

describe("the README of @octopii/simulator", () => {
  const [bank = "", bankTest = "", counter = ""] = readExamples("docs/reference/simulator.md");
  const modules = { "@octopii/core": core, "@octopii/simulator": simulator };

  it("runs the store test, which has at most 15 lines", { timeout: 120_000 }, async () => {
    expect(bankTest.trim().split("\n").length).toBeLessThanOrEqual(15);
    const [definition] = await runExample(`${bank.replace("export ", "")}console.log(bank);`, {
      "@octopii/store": store,
    });
    const tests: (() => Promise<void>)[] = [];
    const test = (_name: string, _options: object, run: () => Promise<void>) => tests.push(run);
    await runExample(bankTest, { ...modules, vitest: { test }, "./bank.js": { bank: definition } });
    await expect(tests[0]?.()).resolves.toBeUndefined();
  });

  it("finds the bug in the example, and passes once it is fixed", {
    timeout: 120_000,
  }, async () => {
    const bug = "    this.#count = 0; // the bug\n";
    expect(counter).toContain(bug);
    await expect(runExample(counter, modules)).rejects.toThrow(
      /^seed \d+: (equal results|linearizability)/,
    );
    const fixed = counter
      .replace(
        "async restore(): Promise<void> {",
        "async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {",
      )
      .replace(
        bug,
        "const all = []; for await (const chunk of chunks) all.push(chunk); this.#count = count(Buffer.concat(all));\n",
      )
      .replace("seed <= 20", "seed <= 3");
    await runExample(fixed, modules);
  });
});

describe("the README of @octopii/shipping-lane", () => {
  it("runs the file transfer example", async () => {
    const directory = mkdtempSync(join(tmpdir(), "octopii-readme-"));
    try {
      const [example = ""] = readExamples("docs/reference/shipping-lane.md");
      writeFileSync(join(directory, "report.json"), "{}");
      const code = example
        .replaceAll("inbox", `${directory}/inbox`)
        .replace('"report.json"', JSON.stringify(`${directory}/report.json`));
      const modules = {
        "@octopii/certificates": certificates,
        "@octopii/shipping-lane": shippingLane,
        "node:fs/promises": fsPromises,
        "@octopii/transport-tcp": transportTcp,
      };
      const checksum = createHash("sha256").update("{}").digest("hex");
      expect((await runExample(code, modules)).sort()).toEqual(
        ["2 bytes from node-2", checksum].sort(),
      );
      expect(readFileSync(join(directory, "inbox/report.json"), "utf8")).toBe("{}");
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});
