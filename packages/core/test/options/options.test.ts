import { describe, expect, it } from "vitest";
import {
  type CoreError,
  createClient,
  createNode,
  isCoreError,
  keyValueStore,
  type NodeOptions,
} from "../../src/index.ts";

const stateMachine = keyValueStore();
const members = [{ id: 1, address: "127.0.0.1:7001" }];
const validOptions: NodeOptions = {
  id: 1,
  cluster: "test",
  directory: "/nowhere",
  members,
  credentials: { certificate: "", privateKey: "", authorities: "" },
};

function getProblems(options: object): unknown {
  try {
    createNode(options as NodeOptions, { stateMachine });
  } catch (error) {
    expect(isCoreError(error, "OCTOPII_CORE_CONFIGURATION_INVALID")).toBe(true);
    return (error as CoreError).details.problems;
  }
  return null;
}

describe("node options", () => {
  it("accepts valid options", () => {
    expect(getProblems(validOptions)).toBeNull();
    expect(
      getProblems({
        ...validOptions,
        members: [{ id: 1, address: "[::1]:7001" }],
        listenAddress: "0.0.0.0:0",
        tickMs: 5,
      }),
    ).toBeNull();
  });

  it("rejects unknown option names", () => {
    expect(getProblems({ ...validOptions, snapshotEntires: 5, leaseRead: true })).toEqual([
      "snapshotEntires is not an option",
      "leaseRead is not an option",
    ]);
  });

  it("names `tuning` when one of its options is set outside it", () => {
    expect(getProblems({ ...validOptions, preVote: false, logSegmentBytes: 8_192 })).toEqual([
      "preVote is an unstable option: set it as tuning.preVote",
      "logSegmentBytes is an unstable option: set it as tuning.logSegmentBytes",
    ]);
    expect(getProblems({ ...validOptions, tuning: { tickMs: 5 } })).toEqual([
      "tuning.tickMs is not an option",
    ]);
  });

  it("reports all problems in one error", () => {
    const problems = getProblems({
      id: 0,
      cluster: "No Spaces",
      directory: "",
      members: [
        { id: 2, address: "nowhere" },
        { id: 2, address: "127.0.0.1:99999" },
      ],
      listenAddress: "x",
      tickMs: -1,
      tuning: { electionTicks: 1, logSegmentBytes: 1, reconnectMaxMs: 0 },
    });
    expect(problems).toEqual([
      "id must be a positive integer, not 0",
      'cluster must be 1 to 63 of a-z, 0-9 and -, not "No Spaces"',
      'directory must be a path, not ""',
      'listenAddress must be host:port, not "x"',
      'members[0].address must be host:port, not "nowhere"',
      'members[1].address must be host:port, not "127.0.0.1:99999"',
      "members[1].id 2 is listed twice",
      "tuning.reconnectMaxMs must be a number above 0 and at most 2147483647, not 0",
      "tickMs must be a number above 0 and at most 2147483647, not -1",
      "tuning.electionTicks (1) must exceed heartbeatTicks (1)",
      expect.stringMatching(/^tuning.logSegmentBytes must be an integer from 4096 /),
      expect.stringMatching(/^credentials are missing/),
    ]);
  });

  it("requires members to include this node", () => {
    expect(getProblems({ ...validOptions, id: 9 })).toEqual(["members must include this node, 9"]);
    expect(getProblems({ ...validOptions, members: [] })).toEqual([
      expect.stringMatching(/^members must be a list such as /),
    ]);
  });

  it("names listenAddress for a member on port 0", () => {
    const members = [{ id: validOptions.id, address: "127.0.0.1:0" }];
    expect(getProblems({ ...validOptions, members })).toEqual([
      expect.stringContaining("Use listenAddress"),
    ]);
  });

  it("validates a client's addresses", () => {
    const transport = { listen: fail, connect: fail, close: () => Promise.resolve() };
    expect(() => createClient({ addresses: ["nope"] }, { transport })).toThrow(
      /nope is not host:port/,
    );
    expect(() => createClient({ addresses: [] }, { transport })).toThrow(/at least one member/);
  });
});

const fail = (): Promise<never> => Promise.reject(new Error("unexpected call"));
