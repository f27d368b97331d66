import { expect, it } from "vitest";
import { Group } from "./group.ts";

it("passes its group id in every message and storage call", async () => {
  const groups = new Map<string, Set<unknown>>();
  /** Records the first argument of each call, which is the group id. */
  const recordCalls = <Target extends object>(part: string, dependency: Target): Target =>
    new Proxy(dependency, {
      get: (target, name) => {
        const value: unknown = Reflect.get(target, name, target);
        if (typeof value !== "function") return value;
        return (...args: unknown[]): unknown => {
          const call = `${part}.${String(name)}`;
          groups.set(call, (groups.get(call) ?? new Set()).add(args[0]));
          return value.apply(target, args);
        };
      },
    });
  const group = await Group.open({
    group: 7,
    options: { maxCacheBytes: 1, snapshotThreshold: 0, trailingEntries: 0 },
    dependencies: (_id, { storage, snapshots }) => ({
      storage: recordCalls("log", storage),
      ...(snapshots !== undefined && { snapshots: recordCalls("snapshots", snapshots) }),
    }),
  });
  const leader = await group.elect(1);
  const hasAll = (): boolean =>
    group.member(3).node.status().appliedIndex === leader.node.status().lastIndex;
  for (const isCompacted of [false, true]) {
    group.hub.isolate(3);
    await group.write(leader, 5);
    if (isCompacted) await group.waitFor(leader.node.snapshot());
    await group.advance(5);
    group.hub.heal();
    await group.until(hasAll);
  }
  // A second snapshot makes the node remove the first.
  await group.write(leader, 1);
  await group.waitFor(leader.node.snapshot());
  await group.close();
  const calls = ["append", "compact", "install", "load", "read"].map((name) => `log.${name}`);
  calls.push(
    ...["claim", "create", "list", "read", "removeBelow"].map((name) => `snapshots.${name}`),
  );
  expect([...groups.keys()].sort()).toEqual(calls);
  for (const [call, named] of groups) expect([...named], call).toEqual([7]);
  const sent = [...group.members.values()].flatMap((member) =>
    member.sent.flatMap(({ messages }) => messages),
  );
  expect(new Set(sent.map((message) => message.group))).toEqual(new Set([7]));
});
