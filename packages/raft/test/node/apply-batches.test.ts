import type { Scheduler } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { Group, set } from "./group.ts";

const maxCommands = 1_024;
const microsecondsEach = 10;

/** Wraps a scheduler to call `onTurn` at the start of each turn. */
const watched = (scheduler: Scheduler, onTurn: () => void): Scheduler => ({
  setTimer: (delayMs, callback) => scheduler.setTimer(delayMs, callback),
  nextTurn: (callback) =>
    scheduler.nextTurn(() => {
      onTurn();
      callback();
    }),
});

describe("many small commands committed at once", () => {
  it("yields to the event loop after a few milliseconds of synchronous apply", async () => {
    let busyMs = 0;
    const turns: number[] = [0];
    const group = await Group.open({
      voters: [1],
      options: { maxQueuedProposals: 100_000 },
      dependencies: (_id, { clock, scheduler, stateMachine }) => ({
        clock: { now: () => clock.now() + busyMs, wallTime: () => clock.wallTime() },
        scheduler: watched(scheduler, () => turns.push(0)),
        stateMachine: {
          apply: (commands) => {
            busyMs += (commands.length * microsecondsEach) / 1_000;
            turns[turns.length - 1] = (turns.at(-1) ?? 0) + commands.length;
            return stateMachine.apply(commands);
          },
        },
      }),
    });
    const leader = await group.elect(1);
    await group.write(leader, 20_000);
    expect(turns.reduce((sum, count) => sum + count)).toBe(20_000);
    expect(Math.max(...turns)).toBeLessThanOrEqual(2 * maxCommands);
    await group.close();
  });

  it("applies them in limited batches after a restart too", async () => {
    const group = await Group.open({ voters: [1], options: { maxQueuedProposals: 100_000 } });
    const before = await group.elect(1);
    await group.write(before, 10_000);
    await before.crash();
    const batches: number[] = [];
    await group.start(1, {}, ({ stateMachine }) => ({
      stateMachine: {
        apply: (commands) => {
          batches.push(commands.length);
          return stateMachine.apply(commands);
        },
      },
    }));
    await group.until(() => group.member(1).machine.get("key 9999") !== null);
    expect(Math.max(...batches)).toBeLessThanOrEqual(maxCommands);
    await group.close();
  });

  it("sends the turn's messages before applying them", async () => {
    const done: string[] = [];
    let propose = (): void => undefined;
    const group = await Group.open({
      dependencies: (id, { network, stateMachine }) => {
        if (id !== 1) return {};
        return {
          network: {
            sendSnapshot: (...args) => network.sendSnapshot(...args),
            send: (to, messages) => {
              if (
                messages.some(
                  (message) => message.type === "AppendEntries" && message.entries.length === 1,
                )
              )
                done.push(`send to ${to}`);
              network.send(to, messages);
            },
            attach: (ofGroup, receiver) =>
              network.attach(ofGroup, {
                ...receiver,
                receive: (from, messages) => {
                  if (messages.some(({ type }) => type === "AppendEntriesResponse")) propose();
                  receiver.receive(from, messages);
                },
              }),
          },
          stateMachine: {
            apply: (commands) => {
              done.push(`apply ${commands.length}`);
              return stateMachine.apply(commands);
            },
          },
        };
      },
    });
    const leader = await group.elect(1);
    await group.advance(20);
    done.length = 0;
    propose = () => {
      propose = () => undefined;
      void leader.node.propose(set("one more"));
    };
    await group.write(leader, 1_000);
    expect(done.slice(0, 3)).toEqual(["send to 2", "send to 3", "apply 1"]);
    await group.advance(20);
    await group.close();
  });
});
