import { expect, it } from "vitest";
import { catchError, Group, set } from "./group.ts";

it.each(["resolved", "timed out"])("replicates a command reused after its call %s", async (end) => {
  const group = await Group.open({ options: { checkQuorum: false } });
  const leader = await group.elect(1);
  const away = end === "resolved" ? [3] : [2, 3];
  for (const id of away) await group.member(id).crash();
  const command = Buffer.from(set("key", "old"));
  const outcome = await group.waitFor(catchError(leader.node.propose(command, { timeoutMs: 50 })));
  expect(outcome instanceof Error).toBe(end === "timed out");
  command.set(set("key", "new"));
  for (const id of away) await group.start(id);
  await group.until(() => group.member(3).machine.get("key") !== null);
  expect(group.member(3).machine.get("key")).toBe("old");
  await group.close();
});

it("logs the caller's own bytes only with copy: false", async () => {
  const group = await Group.open();
  const { node } = await group.elect(1);
  const command = set("key");
  await group.waitFor(node.propose(command));
  await group.waitFor(node.propose(command, { copy: false }));
  const logged = group
    .member(1)
    .events.flatMap((event) => (event.type === "applied" ? event.entries : []))
    .filter(({ kind }) => kind === "command");
  expect(logged.map(({ data }) => data === command)).toEqual([false, true]);
  await group.close();
});

it("never replicates what a caller writes to the context of a settled change", async () => {
  const contexts: string[] = [];
  const group = await Group.open({
    dependencies: (id, { stateMachine }) => ({
      stateMachine: {
        apply: (commands) => stateMachine.apply(commands),
        membershipApplied: (entries) => {
          if (id === 3) contexts.push(...entries.map(({ data }) => Buffer.from(data).toString()));
        },
      },
    }),
  });
  const leader = await group.elect(1);
  await group.member(3).crash();
  const context = Buffer.from("original");
  await group.waitFor(leader.node.addLearner(4, { context }));
  const controller = new AbortController();
  const aborted = catchError(leader.node.addLearner(5, { context, signal: controller.signal }));
  controller.abort();
  await aborted;
  context.write("modified");
  await group.start(3);
  await group.advance(200);
  expect(contexts.join()).toContain("original");
  expect(contexts.join()).not.toContain("modified");
  await group.close();
});
