import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { connect, readClientConfig } from "../src/config/client-config.ts";
import { readNodeConfig } from "../src/config/node-config.ts";
import type { CliError } from "../src/errors.ts";
import { temporaryDirectory } from "./support/directories.ts";

const directory = temporaryDirectory();
for (const name of ["own.crt", "own.key", "authority.crt"])
  writeFileSync(join(directory, name), `text of ${name}`);

const good = {
  cluster: "shop",
  id: 1,
  directory: "data",
  members: [{ id: 1, address: "10.0.0.1:7001" }],
  certificate: "own.crt",
  privateKey: "own.key",
  authorities: "authority.crt",
};

let files = 0;

function write(content: unknown): string {
  const path = join(directory, `config-${files++}.json`);
  writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content));
  return path;
}

async function collectProblems(read: () => unknown): Promise<readonly string[]> {
  try {
    await read();
  } catch (error) {
    const { code, details } = error as CliError;
    expect(code).toBe("OCTOPII_CLI_INVALID_INPUT");
    return details.problems as readonly string[];
  }
  return [];
}

describe("readNodeConfig", () => {
  it("reads allowFileClients from the file, or else from its variable", async () => {
    const read = (allowFileClients?: unknown) =>
      readNodeConfig(write({ ...good, allowFileClients })).allowFileClients;
    expect([read(), read(true)]).toEqual([undefined, true]);
    expect(await collectProblems(() => read("false"))).toEqual([
      'allowFileClients must be true or false, but it is "false"',
    ]);
    vi.stubEnv("OCTOPII_ALLOW_FILE_CLIENTS", "true");
    onTestFinished(() => void vi.unstubAllEnvs());
    expect([read(), read(false)]).toEqual([true, undefined]);
  });

  it("accepts discovery in place of id and members, but not beside them", async () => {
    const discovery = { name: "shop.svc:7001", size: 3, hostname: "shop-1" };
    const replica = { ...good, id: undefined, members: undefined, discovery };
    expect(readNodeConfig(write(replica)).discovery).toEqual(discovery);
    expect(await collectProblems(() => readNodeConfig(write({ ...good, discovery })))).toEqual([
      "id cannot be combined with discovery, which derives it",
      "members cannot be combined with discovery, which derives it",
    ]);
  });

  it("resolves paths relative to the file", () => {
    const options = readNodeConfig(write({ ...good, tickMs: 50, tuning: { preVote: false } }));
    const { cluster, id, members } = good;
    expect(options).toMatchObject({
      cluster,
      id,
      members,
      directory: join(directory, "data"),
      tickMs: 50,
      tuning: { preVote: false },
    });
    expect(options.certificates).toEqual({
      certificate: join(directory, "own.crt"),
      privateKey: join(directory, "own.key"),
      authorities: join(directory, "authority.crt"),
    });
  });

  it("accepts a certificate directory in place of the three paths", async () => {
    const { certificate: _, privateKey: __, authorities, ...rest } = good;
    const shared = { ...rest, certificates: "tls" };
    expect(readNodeConfig(write(shared)).certificates).toBe(join(directory, "tls"));
    expect(await collectProblems(() => readNodeConfig(write({ ...shared, authorities })))).toEqual([
      "authorities cannot be combined with certificates",
    ]);
  });

  it("reports every problem exactly once", async () => {
    const { directory: _, cluster: __, ...rest } = good;
    const path = write({
      ...rest,
      id: 0,
      authorities: "gone.crt",
      certificate: 7,
      color: "red",
      tickms: 5,
      preVote: false,
      tuning: { electionTicks: "many" },
      listenAddress: null,
    });
    expect(await collectProblems(() => readNodeConfig(path))).toEqual([
      "directory must be a path, but it is missing",
      "certificate must be a path, but it is 7",
      `authorities: ${join(directory, "gone.crt")} does not exist`,
      'unknown option "color"',
      'unknown option "tickms" (did you mean tickMs?)',
      "id must be a positive integer, not 0",
      "cluster must be 1 to 63 of a-z, 0-9 and -, not undefined",
      "listenAddress must be host:port, not null",
      "preVote is an unstable option: set it as tuning.preVote",
      'tuning.electionTicks must be a positive integer, not "many"',
    ]);
  });

  it.each([[3], [null], ["x"], [[1]], [[null]], [{ id: 1 }]])(
    "rejects %j as members",
    async (members) => {
      const problems = await collectProblems(() => readNodeConfig(write({ ...good, members })));
      expect(problems).toHaveLength(1);
      expect(problems[0]).toMatch(/^members must be a list such as /);
    },
  );

  it("rejects duplicate and invalid members", async () => {
    const members = [
      good.members[0],
      { id: 2, address: "10.0.0.1:7001" },
      { id: 2, address: "nowhere" },
    ];
    expect(await collectProblems(() => readNodeConfig(write({ ...good, members })))).toEqual([
      'members[1].address "10.0.0.1:7001" is listed twice',
      'members[2].address must be host:port, not "nowhere"',
      "members[2].id 2 is listed twice",
    ]);
  });

  it.each([
    ["", "invalid JSON (the file is empty)"],
    ['{\n  "id" 1\n}', "invalid JSON at line 2, column 8"],
    ["\ufeff[]", "the file must contain a JSON object"],
    ["{\0}\0", "invalid JSON (the file may be in UTF-16: save it as UTF-8)"],
    ["// shop\n{}", "invalid JSON (JSON has no comments: remove them)"],
    ["[]", "the file must contain a JSON object"],
    ["null", "the file must contain a JSON object"],
  ])("rejects %j", async (text, problem) => {
    expect(await collectProblems(() => readNodeConfig(write(text)))).toEqual([problem]);
  });

  it("rejects unreadable and oversized files", async () => {
    expect(() => readNodeConfig(directory)).toThrow(
      /is a directory\. Pass the path of a JSON file/,
    );
    writeFileSync(join(directory, "large.crt"), "x".repeat(2 * 1024 * 1024));
    expect(
      await collectProblems(() => readNodeConfig(write({ ...good, certificate: "large.crt" }))),
    ).toEqual([
      `certificate: ${join(directory, "large.crt")} is too large (2097152 bytes; the limit is 1048576)`,
    ]);
    mkdirSync(join(directory, "folder"));
    expect(
      await collectProblems(() => readNodeConfig(write({ ...good, privateKey: "folder" }))),
    ).toEqual([`privateKey: ${join(directory, "folder")} is a directory`]);
  });
});

describe("readClientConfig", () => {
  const client = {
    cluster: "shop",
    addresses: ["10.0.0.1:7001"],
    certificate: "own.crt",
    privateKey: "own.key",
    authorities: "authority.crt",
  };

  it("reads a valid configuration", async () => {
    expect(await readClientConfig(write(client))).toMatchObject({
      cluster: "shop",
      addresses: ["10.0.0.1:7001"],
    });
  });

  it("reports all problems together", async () => {
    expect(
      await collectProblems(() =>
        readClientConfig(
          write({
            ...client,
            cluster: 1,
            addresses: [],
            connectTimeoutMs: 0,
            privateKey: undefined,
            id: 1,
          }),
        ),
      ),
    ).toEqual([
      'unknown option "id"',
      "cluster must be a non-empty string, but it is 1",
      "addresses must be a list of host:port, but it is []",
      "connectTimeoutMs must be a positive integer, but it is 0",
      "privateKey must be a path, but it is missing",
    ]);
  });
});

describe("transportOptions", () => {
  const { cluster, certificate, privateKey, authorities } = good;
  const client = { cluster, certificate, privateKey, authorities, addresses: ["10.0.0.1:7001"] };

  it("is read from node and client configurations", async () => {
    const fields = { transportOptions: { udpPayloadBytes: 1_200 } };
    expect(readNodeConfig(write({ ...good, ...fields }))).toMatchObject(fields);
    expect(await readClientConfig(write({ ...client, ...fields }))).toMatchObject(fields);
  });

  it.each([
    [{ udpPayloadBytes: 1_200 }, "transportOptions.udpPayloadBytes is not an option"],
    [{ credentials: {} }, "transportOptions.credentials is not an option"],
    [{ idleTimeoutMs: 1 }, "transportOptions.idleTimeoutMs must be an integer from 100"],
    [null, "transportOptions must be an object"],
  ])("is rejected in a TCP client configuration if it is %j", async (transportOptions, problem) => {
    const path = write({ ...client, transport: "tcp", transportOptions });
    expect(await collectProblems(() => readClientConfig(path))).toEqual([
      expect.stringContaining(problem),
    ]);
  });

  it("is applied to the client's transport", async () => {
    const config = await readClientConfig(write(client));
    await expect(connect({ ...config, transportOptions: { idleTimeoutMs: 1 } })).rejects.toThrow(
      /idleTimeoutMs/,
    );
  });
});
