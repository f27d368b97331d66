import type { Message } from "@octopii/raft";
import { describe, expect, it } from "vitest";
import { Group } from "./group.ts";

/** Node 1 leads, and both followers have echoed round 1. Node 2 then forwards a read. */
function startRead(lease = false) {
  const group = new Group();
  group.run(1);
  const send = (from: number, to: number, fields: object): void =>
    group.oracle.sent({ group: 0, term: 1, from, to, ...fields } as Message);
  const begin = (readRound: number) => send(1, 3, { type: "Heartbeat", readRound });
  const echo = (from: number, readRound: number) =>
    send(from, 1, { type: "HeartbeatResponse", readRound });
  const request = () => send(2, 1, { type: "ReadIndex", requestId: 7, lease });
  const respond = (rejection: string | null = null) =>
    send(1, 2, { type: "ReadIndexResponse", requestId: 7, index: 1, rejection });
  begin(1);
  echo(2, 1);
  echo(3, 1);
  request();
  return { begin, echo, request, respond };
}

describe("the check of read rounds", () => {
  it("accepts a response once a quorum has echoed a later round", () => {
    const { begin, echo, respond } = startRead();
    begin(2);
    echo(3, 2);
    expect(() => respond()).not.toThrow();
  });

  it("rejects a response that only echoes of the earlier round support", () => {
    const { begin, echo, respond } = startRead();
    begin(2);
    echo(3, 1);
    expect(() => respond()).toThrow("no quorum has echoed a round after 1");
  });

  it("accepts a rejection and a lease read without a round", () => {
    expect(() => startRead().respond("noLeader")).not.toThrow();
    expect(() => startRead(true).respond()).not.toThrow();
  });

  it("accepts the response to a read whose ID a restarted follower has reused", () => {
    const { begin, echo, request, respond } = startRead();
    begin(2);
    echo(3, 2);
    request();
    expect(() => respond()).not.toThrow();
  });
});
