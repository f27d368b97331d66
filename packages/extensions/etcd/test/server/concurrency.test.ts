import { beforeAll, expect, it } from "vitest";
import { startServices, toText } from "./services.js";

let cluster: Awaited<ReturnType<typeof startServices>>;
beforeAll(async () => {
  cluster = await startServices(1);
  for (const id of [0xan, 0xbn, 0xcn, 0xdn])
    await cluster.run(cluster.leader().backend.grantLease(id, 600));
});

async function call(method: string, request: object) {
  const started = cluster.leader().call(method, request);
  await cluster.world.runFor(60);
  return started;
}
const named = (name: string, lease = 0n, value = "") => ({
  name: Buffer.from(name),
  lease,
  value: Buffer.from(value),
});
const lock = (name: string, lease: bigint) => call("Lock", { name: Buffer.from(name), lease });

it("grants a lock in the order of the requests, after a holder that wrote its own key", async () => {
  await cluster.write({ requestPut: { key: "a/d", lease: 0xdn } });
  const calls = [await lock("a", 0xcn), await lock("a", 0xbn), await lock("a", 0xan)] as const;
  const listSettled = () => calls.map(({ isSettled }) => isSettled);
  expect(listSettled()).toEqual([false, false, false]);
  await call("Unlock", { key: "a/d" });
  expect(listSettled()).toEqual([true, false, false]);
  expect(toText((await calls[0].result).key)).toBe("a/c");
  expect((await lock("a", 0xcn)).isSettled).toBe(true);
  calls[1].cancel();
  await cluster.world.runFor(60);
  expect(calls[2].isSettled).toBe(false);
  await call("Unlock", { key: "a/c" });
  expect(toText((await calls[2].result).key)).toBe("a/a");
});

it("passes a lock on when its lease expires, and fails a waiter whose lease is gone", async () => {
  const grant = (ttl: number) => cluster.run(cluster.leader().backend.grantLease(0n, ttl));
  const [short, long] = [await grant(2), await grant(3)];
  await lock("b", long.id);
  const [expired, next] = [await lock("b", short.id), await lock("b", 0n)];
  expect(toText((await cluster.run(next.result)).key)).toMatch(/^b\/[0-9a-f]{16}$/);
  await expect(cluster.run(expired.result)).rejects.toThrow("mutex: session is expired");
  await expect((await lock("b", long.id)).result).rejects.toMatchObject({
    code: "LEASE_NOT_FOUND",
  });
});

it("elects one candidate at a time, and shows an observer each value of the leader", async () => {
  await expect((await call("Leader", named("c"))).result).rejects.toThrow("election: no leader");
  const observer = await call("Observe", named("c"));
  const { leader } = await (await call("Campaign", named("c", 0xbn, "first"))).result;
  const second = await call("Campaign", named("c", 0xan, "second"));
  await call("Proclaim", { leader, value: Buffer.from("proclaimed") });
  await call("Campaign", named("c", 0xbn, "again"));
  expect(toText((await (await call("Leader", named("c"))).result).kv?.key)).toBe("c/b");
  expect(second.isSettled).toBe(false);
  await call("Resign", { leader });
  expect((await second.result).leader).toMatchObject({ lease: 0xan });
  await expect((await call("Proclaim", { leader })).result).rejects.toThrow("not leader");
  await expect((await call("Resign", {})).result).rejects.toThrow('"leader" field');
  const values = observer.responses.map(({ kv }) => toText(kv?.value));
  expect(values).toEqual(["first", "proclaimed", "again", "second"]);
  observer.cancel();
  await expect(cluster.run(observer.result)).rejects.toThrow("aborted");
});
