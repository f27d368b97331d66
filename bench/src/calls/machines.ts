import { buffer } from "node:stream/consumers";
import type * as Core from "@octopii/core";
import type * as Store from "@octopii/store";
import { importCore, importStore } from "../cluster/checkouts.ts";
import { defineUsersStore, pageRows, type UsersStore } from "../tables/users.ts";

export const rowCount = 100_000;

interface User {
  id: number;
  name: string;
  visits: number;
  tags: string[];
  note: string;
}

/** Makes the call with this number. */
export type Work = (number: number, options: Core.CallOptions) => Promise<unknown>;
export type WorkName = "fill" | "put" | "get" | "page" | "putLarge";

export type MachineKind = "typed" | "hand-written" | "store";

/** A node or a client, and the calls that the benchmark makes on it. */
interface Target {
  readonly works: Partial<Record<WorkName, Work>>;
  isLeader(): boolean;
}

interface Machine {
  readonly stateMachine: Core.StateMachine;
  bind(target: Core.Replicated): Target["works"];
}

/**
 * Starts a node of the build in `checkout`, or connects a client.
 * @param json - The options of the node or the client.
 */
export async function openTarget(
  kind: MachineKind,
  checkout: string,
  json: string,
): Promise<Target> {
  if (kind === "store") return openStore(await importStore(checkout), json);
  const core = await importCore(checkout);
  const options = JSON.parse(json);
  const { stateMachine, bind } =
    kind === "typed" ? createTypedMachine(core) : createHandWrittenMachine();
  if ("addresses" in options)
    return { works: bind(await core.connect(options)), isLeader: () => false };
  const node = core.createNode(options, { stateMachine });
  await node.start();
  return { works: bind(node), isLeader: () => node.isLeader };
}

/** The rows in one command of a fill. */
export const fillRows = 1_000;
const note = "ab".repeat(100);
const largeText = "cd".repeat(32 * 1024);
/** The stride is a prime, so that the calls reach every key, and consecutive ones are far apart. */
const getKey = (number: number): string => `user-${(number * 7_919) % rowCount}`;
/** Each row needs a new `id`, because a typed machine does not log an unchanged one. */
const createRow = (id: number): [string, User] => [
  getKey(id),
  { id, name: `name ${id}`, visits: 0, tags: ["a", "b"], note },
];

/** @param core - The package of this checkout, or of the one that it is compared with. */
function createTypedMachine(core: typeof Core): Machine {
  const definition = core.defineStateMachine({
    name: "users",
    state: { users: new Map<string, User>(), documents: new Map<number, string>() },
    commands: {
      put({ users }, [key, user]: [string, User]) {
        users.set(key, user);
      },
      putAll({ users }, rows: [string, User][]) {
        for (const [key, user] of rows) users.set(key, user);
      },
      putDocument({ documents }, [key, text]: [number, string]) {
        documents.set(key, text);
      },
    },
    queries: {
      get: ({ users }, key: string) => users.get(key),
      page: ({ users }, cursor: string) =>
        core.listKeys(users, { cursor, limit: 20 }).map((key) => users.get(key)),
    },
  });
  const bind: Machine["bind"] = (target) => {
    const client = definition.client(target);
    const createRows = (from: number) =>
      Array.from({ length: fillRows }, (_, at) => createRow(from + at));
    return {
      fill: (from, options) => client.putAll(createRows(from), options),
      put: (number, options) => client.put(createRow(number), options),
      get: (number, options) => client.get(getKey(number), options),
      page: (number, options) => client.page(getKey(number), options),
      putLarge: (number, options) =>
        client.putDocument([number % 100, number + largeText], options),
    };
  };
  return { stateMachine: definition.create(), bind };
}

/** Keeps the same rows, and sends them as JSON. */
function createHandWrittenMachine(): Machine {
  let users = new Map<string, User>();
  const empty = new Uint8Array();
  const decoder = new TextDecoder();
  const encode = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));
  return {
    stateMachine: {
      apply(command) {
        users.set(...(JSON.parse(decoder.decode(command)) as [string, User]));
        return empty;
      },
      query: () => empty,
      snapshot: () => ({ chunks: [encode([...users])] }),
      async restore(chunks) {
        users = new Map(JSON.parse(decoder.decode(await buffer(chunks))));
      },
    },
    bind: (target) => ({
      put: (number, options) => target.propose(encode(createRow(number)), options),
    }),
  };
}

/** The table of `pnpm bench tables`, which has three indexes. Each team has 100 rows. */
async function openStore(store: typeof Store, json: string): Promise<Target> {
  const options = JSON.parse(json);
  const teams = rowCount / 100;
  const node =
    "addresses" in options ? null : await store.startNode(defineUsersStore(store), options);
  const { commands, queries } = node ?? store.connect<UsersStore>(options);
  return {
    isLeader: () => node?.cluster.isLeader ?? false,
    works: {
      fill: (from, limits) => commands.fill({ from, to: from + fillRows, teams }, limits),
      async page(number, limits) {
        const { entries } = await queries.page(`team-${number % teams}`, limits);
        if (entries.length !== pageRows) throw new Error(`A page has ${entries.length} rows.`);
      },
    },
  };
}
