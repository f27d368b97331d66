import { describe, expect, it, vi } from "vitest";
import { createNode, keyValueStore, readEnvironment } from "../../src/index.ts";
import { nodeOptionNames } from "../../src/internal.ts";

function read(variables: Record<string, string>) {
  const warn = vi.fn();
  const logger = { trace: warn, debug: warn, info: warn, warn, error: warn, child: () => logger };
  return { options: readEnvironment({ variables, logger }), warnings: warn.mock.calls };
}

describe("readEnvironment", () => {
  it("has a variable for every option that cannot weaken safety", () => {
    const names = nodeOptionNames.filter(
      (name) => !["members", "leaseReads", "tuning"].includes(name),
    );
    const toVariable = (name: string): string =>
      `OCTOPII_${name.replace(/[A-Z]/g, "_$&").toUpperCase()}`;
    const { options } = read(Object.fromEntries(names.map((name) => [toVariable(name), "7"])));
    expect(Object.keys(options)).toEqual(names);
  });

  it("returns options that createNode accepts, or refuses by the missing name", () => {
    const variables = {
      OCTOPII_ID: "1",
      OCTOPII_CLUSTER: "shop",
      OCTOPII_MEMBERS: "1=a:7001",
      OCTOPII_DIRECTORY: "/data",
      OCTOPII_CERTIFICATES: "/tls",
    };
    const create = (given: Record<string, string>) =>
      createNode(readEnvironment({ variables: given }), { stateMachine: keyValueStore() });
    expect(create(variables).id).toBe(1);
    for (const name of ["id", "cluster", "members", "directory", "certificates"])
      expect(() => create({ ...variables, [`OCTOPII_${name.toUpperCase()}`]: "" })).toThrow(
        new RegExp(`^Invalid node options:.* ${name} `),
      );
  });

  it("rejects an empty key, which would turn off the encryption of a backup", () => {
    const variables = { OCTOPII_BACKUP_PUBLIC_KEY: "" };
    expect(() => read(variables)).toThrow("OCTOPII_BACKUP_PUBLIC_KEY is empty");
    expect(read({ ...variables, OCTOPII_BACKUP: "" }).options).toEqual({});
  });

  it("parses numbers, booleans, members and nested options", () => {
    const { options, warnings } = read({
      OCTOPII_CLUSTER: "2026",
      OCTOPII_MEMBERS: "1=a:7001, 2=[::1]:7002",
      OCTOPII_MAX_ENTRY_BYTES: "1e6",
      OCTOPII_JOIN: "a:7001",
      OCTOPII_TRANSPORT: "tcp",
      OCTOPII_TRANSPORT_OPTIONS_IDLE_TIMEOUT_MS: "5000",
      OCTOPII_TRANSPORT_OPTIONS_UDP_PAYLOAD_BYTES: "1350",
      OCTOPII_LISTEN_ADDRESS: " ",
      HOME: "/",
    });
    expect(options).toEqual({
      cluster: "2026",
      members: [
        { id: 1, address: "a:7001" },
        { id: 2, address: "[::1]:7002" },
      ],
      maxEntryBytes: 1_000_000,
      join: "a:7001",
      transport: "tcp",
      transportOptions: { idleTimeoutMs: 5_000, udpPayloadBytes: 1_350 },
    });
    expect(warnings).toEqual([]);
  });

  it("accepts false for a boolean, and lets createNode reject other spellings", () => {
    expect(read({ OCTOPII_JOIN: "false" }).options).toEqual({ join: false });
    const members = [{ id: 1, address: "a:7001" }];
    const base = { id: 1, cluster: "a", directory: "/a", certificates: "/b", members };
    const create = (text: string) => () =>
      createNode(
        { ...base, ...read({ OCTOPII_JOIN: text }).options },
        { stateMachine: keyValueStore() },
      );
    for (const text of ["false", "False"]) expect(create(text)).not.toThrow();
    for (const text of ["0", "no"]) expect(create(text)).toThrow(/must be/);
  });

  it.each([
    ["OCTOPII_PRE_VOTE", "false"],
    ["OCTOPII_CHECK_QUORUM", "false"],
    ["OCTOPII_LEASE_READS", "true"],
    ["OCTOPII_MAX_CLOCK_DRIFT", "0"],
    ["OCTOPII_SYNC", "never"],
    ["OCTOPII_TRANSPORT_OPTIONS_INSECURE_KEY_LOG_FILE", "/tmp/keys"],
    ["OCTOPII_TUNING", '{"preVote":false}'],
    ["OCTOPII_TUNING_PRE_VOTE", "false"],
  ])("ignores %s=%s with a warning, because it would weaken safety", (variable, text) => {
    const { options, warnings } = read({ [variable]: text });
    expect(options).toEqual({});
    expect(warnings).toEqual([[{ variable }, expect.any(String)]]);
  });

  it("does not let a variable disable the low disk alarm", () => {
    expect(() => read({ OCTOPII_MIN_FREE_BYTES: "0" })).toThrow(/must be a positive integer/);
  });

  it("warns about a misspelled variable, but not about those of a Kubernetes service", () => {
    const { options, warnings } = read({
      OCTOPII_TICK: "50",
      OCTOPII_SERVICE_HOST: "10.0.0.1",
      OCTOPII_DISCOVERY_PORT: "tcp://10.0.0.1:7001",
      OCTOPII_CLIENT_PORT_7001_TCP_ADDR: "10.0.0.1",
    });
    expect(options).toEqual({});
    expect(warnings).toEqual([[{ variable: "OCTOPII_TICK" }, expect.any(String)]]);
  });
});

it.each(["\ufeffOCTOPII_BACKUP", "  \n# backup\nOCTOPII_BACKUP", "octopii_backup"])(
  "reads a variable that an env file names %j",
  (name) => {
    const { backup } = readEnvironment({ variables: { [name]: "./backups" } });
    expect(backup).toEqual({ destination: "./backups" });
  },
);

it.each([
  ['"s3://backups"', "is in quotes"],
  ["./backupsOCTOPII_ID=1", "contains another assignment"],
])("refuses the value %s of a misread env file", (OCTOPII_BACKUP, cause) => {
  expect(() => readEnvironment({ variables: { OCTOPII_BACKUP } })).toThrow(cause);
});
