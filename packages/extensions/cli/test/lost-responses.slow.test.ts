import { type Client, CoreError, type NodeStatus } from "@octopii/core";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { connect, readClientConfig } from "../src/config/client-config.ts";
import type { DevCluster } from "../src/dev/cluster.ts";
import { Shell } from "../src/dev/shell.ts";
import { plain } from "../src/terminal/text.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";
import { type LossyNode, openLossyNode } from "./support/lossy-node.ts";

const directory = temporaryDirectory();
let node: LossyNode;

beforeAll(async () => {
  node = await openLossyNode(directory);
});
afterAll(() => node?.close());
beforeEach(() => {
  node.dropResponses(0);
  node.vanish(false);
});

const kv = (...words: string[]): ReturnType<typeof octopii> =>
  octopii("kv", ...words, "--config", node.config);

describe("octopii kv with a lost response", () => {
  it("retries a put and applies it once", async () => {
    const before = node.changes;
    node.dropResponses(1);
    expect(await kv("put", "colour", "green", "--json")).toEqual({
      code: 0,
      stdout: expect.stringMatching(/^{"key":"colour","bytes":5,"revision":\d+}\n$/),
      stderr: "",
    });
    expect(node.changes).toBe(before + 1);
    expect(await kv("get", "colour")).toMatchObject({ code: 0, stdout: "green" });
  });

  it("reports that a key existed when its retried delete removed it", async () => {
    await kv("put", "a key", "1");
    const before = node.changes;
    node.dropResponses(1);
    expect(await kv("del", "a key", "--json")).toEqual({
      code: 0,
      stdout: '{"key":"a key","existed":true}\n',
      stderr: "",
    });
    expect(node.changes).toBe(before + 1);
  });

  it("reports an unknown outcome if no response arrives in time", async () => {
    node.vanish(true);
    // The timeout must leave enough time to send the write on a busy machine.
    const { code, stdout, stderr } = await kv("put", "a key", "2", "--json", "--timeout", "5");
    expect(stderr).toMatch(
      /^octopii: It is unknown whether "a key" was stored: .*Run "octopii kv get KEY" to check\.\n$/,
    );
    expect({ code, stdout }).toEqual({ code: 1, stdout: '{"key":"a key","outcome":"unknown"}\n' });
  });
});

describe("octopii members with a lost response", () => {
  const lost = new CoreError("OCTOPII_UNAVAILABLE", "Closed.", { outcome: "unknown" });
  const rejected = new CoreError("OCTOPII_CORE_CHANGE_REJECTED", "Rejected.");
  const members = (...words: string[]) => octopii("members", ...words, "--config", node.config);
  const replace = () => members("replace", "3", "4", "127.0.0.1:1");
  afterEach(() => void vi.restoreAllMocks());

  /** Stubs all clients. The voters are 1, 2 and 3, and `laterVoters` after the first status. */
  async function stubClients(laterVoters = [1, 2, 3]) {
    const client = await connect(await readClientConfig(node.config));
    await client.close();
    const prototype: Client = Object.getPrototypeOf(client);
    const createStatus = (ids: readonly number[]) => {
      const voters = ids.map((id) => ({ id, membership: "voter" }));
      return { id: 1, leaderId: 1, members: voters } as unknown as NodeStatus;
    };
    vi.spyOn(prototype, "status")
      .mockResolvedValueOnce(createStatus([1, 2, 3]))
      .mockResolvedValue(createStatus(laterVoters));
    const stub = (name: "remove" | "replaceMember" | "demote") =>
      vi.spyOn(prototype, name).mockResolvedValue();
    return { remove: stub("remove"), replaceMember: stub("replaceMember"), demote: stub("demote") };
  }

  it("repeats a removal", async () => {
    const { remove } = await stubClients();
    remove.mockRejectedValueOnce(lost);
    expect(await members("remove", "3")).toMatchObject({ code: 0, stderr: "" });
    expect(remove).toHaveBeenCalledTimes(2);
  });

  it("repeats a replacement that was not applied", async () => {
    const { remove, replaceMember } = await stubClients();
    replaceMember.mockRejectedValueOnce(lost);
    expect(await replace()).toMatchObject({ code: 0, stderr: "" });
    expect(replaceMember).toHaveBeenCalledTimes(2);
    expect(remove).not.toHaveBeenCalled();
  });

  it("confirms a replacement that was applied", async () => {
    const { remove, replaceMember } = await stubClients([1, 2, 4]);
    replaceMember.mockRejectedValueOnce(lost).mockRejectedValue(rejected);
    expect(await replace()).toMatchObject({ code: 0, stdout: "Node 4 replaced node 3.\n" });
    expect(remove).toHaveBeenCalledExactlyOnceWith(3, expect.anything());
  });

  it("keeps the old node if the new node has not become a voter", async () => {
    const { remove, replaceMember } = await stubClients();
    replaceMember.mockRejectedValueOnce(lost).mockRejectedValue(rejected);
    expect((await replace()).stderr).toMatch(/It is unknown whether node 4 replaced node 3/);
    expect(remove).not.toHaveBeenCalled();
  });

  it("does not send a replacement whose new node is already a voter", async () => {
    const { replaceMember } = await stubClients();
    const { stderr } = await members("replace", "3", "2", "127.0.0.1:1");
    expect(stderr).toMatch(/Node 2 is already a voter/);
    expect(replaceMember).not.toHaveBeenCalled();
  });

  it.each([
    ["add 4 h:4", "addLearner", { id: 4, membership: "learner", address: "h:4" }],
    ["promote 3", "promote", { id: 3, membership: "voter" }],
    ["demote 3", "demote", { id: 3, membership: "learner" }],
    ["move 3 h:4", "updateAddress", { id: 3, membership: "voter", address: "h:4" }],
  ] as const)("finds out that a change was applied: %s", async (line, method, member) => {
    const client = await connect(await readClientConfig(node.config));
    await client.close();
    const prototype: Client = Object.getPrototypeOf(client);
    const createStatus = (one: object, commitIndex: number) =>
      ({ id: 1, leaderId: 1, members: [one], lastIndex: 9, commitIndex }) as unknown as NodeStatus;
    const before = { id: 3, membership: method === "promote" ? "learner" : "voter" };
    const status = vi
      .spyOn(prototype, "status")
      .mockResolvedValueOnce(createStatus(before, 9))
      .mockResolvedValueOnce(createStatus(before, 9))
      .mockResolvedValueOnce(createStatus(member, 8))
      .mockResolvedValue(createStatus(member, 9));
    const send = vi.spyOn(prototype, method).mockRejectedValue(lost);
    expect(await members(...line.split(" "))).toMatchObject({ code: 0, stderr: "" });
    expect(send).toHaveBeenCalledOnce();
    expect(status).toHaveBeenCalledTimes(4);
  });

  it("does not repeat a demotion", async () => {
    const { demote } = await stubClients();
    demote.mockRejectedValueOnce(lost);
    expect((await members("demote", "3", "--timeout", "1")).stderr).toMatch(
      /It is unknown whether node 3/,
    );
    expect(demote).toHaveBeenCalledOnce();
  });
});

describe("the shell with a lost response", () => {
  async function execute(line: string): Promise<string> {
    const printed: string[] = [];
    const output = {
      paint: plain,
      columns: () => 200,
      print: (lines: readonly string[]) => printed.push(...lines),
      status: () => undefined,
    };
    const cluster = {
      store: node.client,
      members: node.members,
      report: () => [],
    } as unknown as DevCluster;
    await new Shell(cluster, output, () => undefined).execute(line);
    return printed.join("\n");
  }

  it("applies a put once", async () => {
    await execute("del colour");
    node.dropResponses(1);
    const before = node.changes;
    expect(await execute("put colour red")).toMatch(
      /^ {2}stored 3 B under "colour" {2}[\d.]+ m?s$/,
    );
    expect(node.changes).toBe(before + 1);
    expect(await execute("put colour red")).toMatch(
      /^ {2}stored 3 B under "colour" {2}[\d.]+ m?s$/,
    );
  });

  it("applies a delete once and reports that the key existed", async () => {
    await execute("put colour red");
    node.dropResponses(1);
    expect(await execute("del colour")).toMatch(/^ {2}removed "colour" {2}[\d.]+ m?s$/);
    expect(await execute("del colour")).toMatch(/^ {2}key "colour" not found {2}/);
  });

  it("reads the value back without a warning", async () => {
    await execute("put colour red");
    expect(await execute("get colour")).toMatch(/^ {2}red {2}/);
  });
});
