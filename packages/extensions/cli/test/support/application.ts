import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { issueClientCertificate } from "@octopii/certificates";
import type { NodeOptions } from "@octopii/core";
import type { Logger } from "@octopii/interfaces";
import {
  defineStore,
  type Migration,
  type ModuleDefinition,
  type StoreNode,
  startNode,
  table,
} from "@octopii/store";
import { createSingleNode } from "./single-node.ts";

interface User {
  email: string;
  age?: number;
  joined?: Date;
}

const userSchema = {
  "~standard": {
    version: 1 as const,
    vendor: "test",
    types: undefined as { input: User; output: User } | undefined,
    validate: (value: unknown) =>
      typeof Object(value).email === "string"
        ? { value: value as User }
        : { issues: [{ path: ["email"], message: "Expected a string" }] },
  },
};

export const application = defineStore({
  name: "app",
  tables: {
    users: table(userSchema).unique("byEmail", ["email"]).index("byJoined", ["joined"]),
    things: table<unknown, string | number | [string, number]>(),
    counts: table<number, number>(),
    sessions: table<string>({ ttlMs: 3_600_000 }),
    unused: table<string>(),
  },
  commands: {
    add({ db, reject }, amount: number) {
      if (amount < 0) return reject("NEGATIVE", { amount });
      db.counts.set(-1, (db.counts.get(-1) ?? 0) + amount);
      return db.counts.get(-1);
    },
    fail(_, message: string) {
      throw new Error(message);
    },
  },
  queries: { echo: (_, input: unknown) => input },
});

/** A node of {@link application}, and the options of the CLI for two of its clients. */
export interface RunningApplication {
  readonly node: StoreNode<typeof application>;
  readonly admin: string[];
  readonly reader: string[];
  /** Restarts the node with the next schema version. */
  migrate(migration?: Migration): Promise<RunningApplication>;
}

/** @param include - Modules to add to the application. */
export async function startApplication(
  directory: string,
  include: readonly ModuleDefinition[] = [],
  {
    logger,
    prepare,
    ...options
  }: Pick<NodeOptions, "trailingEntries" | "backup"> & {
    logger?: Logger;
    /** Runs before the first start, while the data directory is empty. */
    prepare?: (options: NodeOptions) => Promise<unknown>;
  } = {},
): Promise<RunningApplication> {
  const { authority, port, data } = await createSingleNode(directory);
  const address = `127.0.0.1:${port}`;
  const createClient = async (role: "admin" | "read-only"): Promise<string[]> => {
    const issued = await issueClientCertificate(authority, { cluster: "lone", name: role, role });
    const path = join(directory, role);
    mkdirSync(path);
    writeFileSync(join(path, "ca.crt"), authority.certificate);
    writeFileSync(join(path, "tls.crt"), issued.certificate);
    writeFileSync(join(path, "tls.key"), issued.privateKey);
    return ["--addresses", address, "--certificates", path];
  };
  const clients = { admin: await createClient("admin"), reader: await createClient("read-only") };
  const nodeOptions = {
    cluster: "lone",
    id: 1,
    members: [{ id: 1, address }],
    directory: data,
    certificates: directory,
    tickMs: 10,
    revealErrors: true,
    tuning: { reconnectMaxMs: 10 },
    ...options,
  };
  const start = async (
    version: number,
    migration: Migration = { from: {}, rows: {} },
  ): Promise<RunningApplication> => {
    const extended = defineStore({
      name: "app",
      include: [application, ...include],
      version,
      migrations: version === 1 ? {} : { [version]: migration },
    }) as unknown as typeof application;
    const node = await startNode(extended, nodeOptions, logger && { logger });
    return {
      node,
      ...clients,
      migrate: (next) => node.close().then(() => start(version + 1, next)),
    };
  };
  await prepare?.(nodeOptions);
  return start(1);
}
