import { X509Certificate } from "node:crypto";
import { createAuthority, issueClientCertificate } from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import type { PeerIdentity } from "@octopii/interfaces";
import {
  asNode,
  createCluster,
  listForJoin,
  startCluster,
} from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it } from "vitest";
import { createClient, keyValueClient, keyValueStore, type NodeOptions } from "../../src/index.ts";
import { adminMethod } from "../../src/protocol/admin-request.ts";
import { encodeRevoke } from "../../src/protocol/envelope.ts";
import { proposeMethod } from "../../src/protocol/methods.ts";
import { encodeForwarded } from "../../src/rpc/forwarder.ts";
import { bytes } from "../support/nodes.ts";

const address = (id: number): string => `n${id}:7000`;
const asClient = (name: string, role: string, serialNumber: string) =>
  ({ name, cluster: "test", nodeId: null, role, serialNumber }) as PeerIdentity;
const admin = asClient("root", "admin", "AD");
const ada = asClient("ada", "read-write", "0ADA");
const unchecked = { skipChecksum: true };
const rejected = { code: "OCTOPII_IDENTITY_REJECTED", outcome: "failed" };
const changeRejected = (text: string) => ({
  code: "OCTOPII_CORE_CHANGE_REJECTED",
  message: expect.stringContaining(text),
});

/** Node N has the serial number `0N`. */
async function start({ idleTimeoutMs = 1_000 } = {}) {
  const logs: Record<string, unknown>[] = [];
  const { world, run, node, create, agreeOnLeader } = createCluster(keyValueStore, {
    options: { trailingEntries: 0 },
    dependencies(id) {
      const log = (fields: object, message: string) => logs.push({ node: id, message, ...fields });
      return { logger: { ...noopLogger, warn: log, error: log } };
    },
    simulation: { transport: { idleTimeoutMs } },
  });
  for (const id of [1, 2, 3, 4])
    world.process(`n${id}`, { identity: { ...asNode(id), serialNumber: `0${id}` } });
  const boot = (id: number, options?: Partial<NodeOptions>) => create(id, { options }).start();
  let hosts = 0;
  const createHost = (identity: PeerIdentity) => world.process(`host${++hosts}`, { identity });
  const connect = (identity: PeerIdentity, ids = [1, 2, 3]) => {
    const { transport, clock, scheduler, random } = createHost(identity);
    return createClient({ addresses: ids.map(address) }, { transport, clock, scheduler, random });
  };
  await run(Promise.all([1, 2, 3].map((id) => boot(id))));
  const leader = (await agreeOnLeader()).id;
  const [follower = 0, other = 0] = [1, 2, 3].filter((id) => id !== leader);
  const expectRejectedBy = (id: number) =>
    expect(run(connect(ada, [id]).status(address(id)))).rejects.toMatchObject(rejected);
  return {
    world,
    run,
    boot,
    createHost,
    connect,
    node,
    logs,
    leader,
    follower,
    other,
    expectRejectedBy,
  };
}

describe("revokeCertificate", () => {
  it("closes a client's connections on every node, and rejects only that certificate", async () => {
    const { run, createHost, connect, follower, expectRejectedBy } = await start();
    const { transport } = createHost(ada);
    const open = await run(Promise.all([1, 2, 3].map((id) => transport.connect(address(id)))));
    const store = keyValueClient(connect(ada));
    await run(store.put("k", bytes("v")));
    const root = connect(admin, [follower]);
    await run(root.revokeCertificate("a:da", unchecked));
    for (const { closed } of open)
      expect(await run(closed)).toMatchObject({
        by: "remote",
        reason: "certificate 0ADA is revoked",
      });
    await expect(run(store.put("k", bytes("w")))).rejects.toMatchObject(rejected);
    for (const id of [1, 2, 3]) await expectRejectedBy(id);
    await run(keyValueClient(connect({ ...ada, serialNumber: "0ADB" })).put("k", bytes("x")));
    await run(root.revokeCertificate("0ADA", unchecked));
    expect(await run(root.listRevokedCertificates())).toEqual(["0ADA"]);
  });

  it.each(["log", "snapshot"])(
    "holds from the first moment after a restart from a %s",
    async (source) => {
      const { world, run, boot, node, follower, expectRejectedBy } = await start();
      await run(node(follower).revokeCertificate("0ADA", unchecked));
      await run(node(follower).listRevokedCertificates());
      if (source === "snapshot") await run(node(follower).snapshot());
      for (const id of [1, 2, 3]) world.process(`n${id}`).crash();
      await run(boot(follower));
      expect(() => node(follower).checkPermission(ada, "query")).toThrow("role revoked");
      await expectRejectedBy(follower);
    },
  );

  it("reaches a node that was down, and one that joins from a snapshot", async () => {
    const { world, run, boot, node, leader, follower, expectRejectedBy } = await start();
    world.process(`n${follower}`).crash();
    await run(node(leader).revokeCertificate("0ADA", unchecked));
    await run(node(leader).snapshot());
    await run(boot(follower));
    await run(boot(4, { members: listForJoin(4), join: address(leader) }));
    await world.runUntil(() => node(4).membership().length === 4);
    for (const id of [follower, 4]) {
      expect(await run(node(id).listRevokedCertificates())).toEqual(["0ADA"]);
      await expectRejectedBy(id);
    }
  });

  it.each(["leader", "follower"] as const)(
    "disconnects a revoked %s, whichever side dials",
    async (role) => {
      const { world, run, connect, node, logs, other, ...cluster } = await start();
      const id = cluster[role];
      await run(connect(admin, [other]).revokeCertificate(`0${id}`, unchecked));
      await world.runFor(3_000);
      const { lastIndex } = node(id).status();
      await run(keyValueClient(node(other)).put("k", bytes("v")));
      await world.runFor(1_000);
      expect(node(id).status()).toMatchObject({ lastIndex, leaderId: 0 });
      expect(node(other).membership()[id - 1]?.connectionError).toContain("is revoked");
      expect(logs).toContainEqual(
        expect.objectContaining({
          node: id,
          message: expect.stringContaining("This node's certificate"),
        }),
      );
    },
  );

  it.each([
    ["leader", "leader"],
    ["leader", "follower"],
    ["follower", "leader"],
    ["follower", "follower"],
  ] as const)("confirms revoking the %s to a client of the %s", async (revoked, first) => {
    const { run, createHost, ...cluster } = await start();
    const { transport, clock, scheduler, random } = createHost(admin);
    let isConnected = false;
    const connect: typeof transport.connect = async (target, options) => {
      if (!isConnected && target !== address(cluster[first])) throw new Error("Unreachable");
      isConnected = true;
      return transport.connect(target, options);
    };
    const client = createClient(
      { addresses: [1, 2, 3].map(address) },
      { transport: Object.assign(Object.create(transport), { connect }), clock, scheduler, random },
    );
    await run(client.revokeCertificate(`0${cluster[revoked]}`, unchecked));
    expect(await run(client.listRevokedCertificates())).toEqual([`0${cluster[revoked]}`]);
  });

  it("denies a call that a member forwards for a revoked certificate", async () => {
    const { run, connect, node, leader, follower } = await start();
    await run(node(leader).revokeCertificate("AD", unchecked));
    const request = { type: "transfer", id: leader } as const;
    const member = connect({ ...asNode(follower), serialNumber: `0${follower}` }, [leader]);
    await expect(
      run(member.call(adminMethod, request, { metadata: encodeForwarded(admin) })),
    ).rejects.toMatchObject({
      code: "OCTOPII_PERMISSION_DENIED",
      details: { role: "revoked" },
    });
  });

  it("rejects a mistyped serial number, and accepts the certificate itself", async () => {
    const authority = await createAuthority({ cluster: "test" });
    const issue = () => issueClientCertificate(authority, { cluster: "test", name: "laptop" });
    const issued = [await issue(), await issue(), await issue(), await issue()] as const;
    const parsed = issued.map(({ certificate }) => new X509Certificate(certificate));
    const serials = parsed.map(({ serialNumber }) => serialNumber);
    const [serial = ""] = serials;
    const { run, connect, node, leader } = await start();
    const client = connect(admin);
    const typo = serial.slice(0, 9) + (serial[9] === "8" ? "B" : "8") + serial.slice(10);
    const other = { cluster: "staging", name: "laptop" };
    const foreign = await issueClientCertificate(
      await createAuthority({ cluster: "staging" }),
      other,
    );
    const mistakes = [
      [foreign.certificate, "not a certificate of cluster test"],
      [typo, "checksum"],
      [serial.slice(0, -2), "checksum"],
      [authority.certificate, "a CA"],
      [issued[0].privateKey, "no valid certificate"],
    ] as const;
    for (const target of [client, node(leader)])
      for (const [value, text] of mistakes)
        await expect(run(target.revokeCertificate(value))).rejects.toMatchObject(
          changeRejected(text),
        );
    expect(await run(client.listRevokedCertificates())).toEqual([]);

    const spelled = serial.toLowerCase().replace(/..\B/g, "$&:");
    const bundle = issued[1].privateKey + issued[1].certificate + authority.certificate;
    for (const value of [
      spelled,
      bundle,
      Buffer.from(issued[2].certificate),
      new X509Certificate(issued[3].certificate),
    ])
      await run(client.revokeCertificate(value));
    expect(await run(client.listRevokedCertificates())).toEqual(serials.toSorted());
  });

  it("needs the admin role and a valid serial number", async () => {
    const { run, connect } = await start();
    const client = connect(ada);
    await expect(run(client.revokeCertificate("AD", unchecked))).rejects.toMatchObject({
      code: "OCTOPII_PERMISSION_DENIED",
    });
    await expect(run(client.call(proposeMethod, encodeRevoke("AD")))).rejects.toMatchObject(
      changeRejected("cannot be proposed directly"),
    );
    await expect(run(connect(admin).revokeCertificate("xyz"))).rejects.toMatchObject(
      changeRejected("hexadecimal"),
    );
    expect(await run(client.listRevokedCertificates())).toEqual([]);
  });

  it("locks out neither the caller nor a quorum, even with concurrent calls", async () => {
    const { run, connect, node, leader, follower, other } = await start();
    await expect(
      run(connect(admin, [follower]).revokeCertificate("ad", unchecked)),
    ).rejects.toMatchObject(changeRejected("caller's own"));
    const revoke = (id: number) => node(leader).revokeCertificate(`0${id}`, unchecked);
    const results = await run(Promise.allSettled([follower, other].map(revoke)));
    expect(results.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
    await expect(run(revoke(leader))).rejects.toMatchObject(changeRejected("not a quorum"));
    await run(keyValueClient(node(leader)).put("k", bytes("v")));
  });

  it("waits for a slow voter that the quorum needs", async () => {
    const { world, run, node, leader, follower, other } = await start({ idleTimeoutMs: 10_000 });
    world.process(`n${other}`).pause();
    const revoked = Promise.allSettled([node(leader).revokeCertificate(`0${follower}`, unchecked)]);
    await world.runFor(2_000);
    world.process(`n${other}`).resume();
    expect(await run(revoked)).toMatchObject([{ status: "fulfilled" }]);
  });

  it("does not count on a voter that is down", async () => {
    const { world, run, node, leader, follower, other } = await start();
    world.process(`n${other}`).crash();
    await expect(
      run(node(leader).revokeCertificate(`0${follower}`, unchecked)),
    ).rejects.toMatchObject(changeRejected(`node ${follower} uses it`));
    await run(node(leader).revokeCertificate(`0${other}`, unchecked));
  });
});

describe("the audit log", () => {
  async function startAudit() {
    const cluster = await start();
    const take = () => cluster.logs.splice(0).filter(({ audit }) => audit === true);
    return { ...cluster, take };
  }
  const allowed = "Administrative operation allowed";
  const denied = "Administrative operation denied";

  it("names the original caller on the follower and on the leader", async () => {
    const { run, connect, node, take, leader, follower } = await startAudit();
    const request = { type: "transfer", id: leader } as const;
    await run(connect(admin).call(adminMethod, request, { address: address(follower) }));
    const record = {
      message: allowed,
      operation: "transfer",
      arguments: { id: leader },
      caller: "root",
      role: "admin",
      serialNumber: "AD",
    };
    expect(take()).toMatchObject([
      { ...record, node: follower },
      { ...record, node: leader, via: `n${follower}` },
    ]);
    await run(node(follower).transferLeadership(leader));
    expect(take()).toMatchObject([
      { node: follower, caller: "(local)" },
      { node: leader, caller: `n${follower}`, callerId: follower },
    ]);
  });

  it("records denials and failures, and does not believe a forged caller", async () => {
    const { run, connect, take, leader } = await startAudit();
    const client = connect(ada, [leader]);
    const request = { type: "remove", id: 3 } as const;
    await run(client.remove(3).catch(() => undefined));
    await run(
      client
        .call(adminMethod, request, { metadata: encodeForwarded(admin) })
        .catch(() => undefined),
    );
    const record = { message: denied, operation: "remove", caller: "ada", role: "read-write" };
    expect(take()).toMatchObject([record, record]);
    await run(
      connect(admin, [leader])
        .promote(9)
        .catch(() => undefined),
    );
    expect(take()).toMatchObject([
      { message: allowed },
      { message: "Administrative operation failed", caller: "root", reason: expect.any(String) },
    ]);
  });

  it("records snapshots and backups, but no reads or writes", async () => {
    const { run, connect, node, take, leader } = await startAudit();
    for (const [identity, message] of [
      [ada, denied],
      [admin, allowed],
    ] as const) {
      const client = connect(identity, [leader]);
      await run(keyValueClient(client).put("k", bytes("v")));
      await run(client.snapshotAt(address(leader)).catch(() => undefined));
      await run(client.backup(new WritableStream()).catch(() => undefined));
      expect(take()).toMatchObject(
        ["snapshot", "backup"].map((operation) => ({ message, operation, caller: identity.name })),
      );
    }
    await run(node(leader).backup(new WritableStream()));
    expect(take()).toMatchObject([{ operation: "backup", caller: "(local)" }]);
  });
});

describe("a peer without a serial number", () => {
  const { serialNumber: _, ...anonymous } = admin;

  it("is rejected from the first revocation on, also on an open connection", async () => {
    const { run, createHost, connect, node, leader } = await start();
    const open = await run(createHost(anonymous).transport.connect(address(leader)));
    await run(node(leader).revokeCertificate("0ADA", unchecked));
    expect((await run(open.closed)).reason).toContain("must report peer.serialNumber");
    expect(() => node(leader).checkPermission(anonymous, "query")).toThrow("no serial number");
    for (const peer of [
      anonymous,
      { ...ada, serialNumber: "0a:da" },
      { ...ada, serialNumber: "?" },
    ])
      await expect(run(connect(peer).status(address(leader)))).rejects.toMatchObject(rejected);
  });

  it("cannot lock itself out", async () => {
    const { run, connect } = await start();
    await expect(
      run(connect(anonymous).revokeCertificate("0ADA", unchecked)),
    ).rejects.toMatchObject(changeRejected("no serial number"));
  });

  it("prevents a revocation if it is a voter", async () => {
    const { run, leader } = await startCluster(keyValueStore);
    await expect(run(leader().revokeCertificate("0ADA", unchecked))).rejects.toMatchObject(
      changeRejected("no serial number"),
    );
  });
});
