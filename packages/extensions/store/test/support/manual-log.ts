import { systemRandom } from "@octopii/system";
import { memoryEngine } from "../../src/data/engine/memory-engine.ts";
import { StoreMachine } from "../../src/data/machine/store-machine.ts";
import { Executor } from "../../src/execution/executor/executor.ts";
import { Reads } from "../../src/execution/executor/reads.ts";
import { StoreClock } from "../../src/execution/executor/store-clock.ts";

interface Proposal {
  readonly entry: Uint8Array;
  resolve(result: Uint8Array): void;
  reject(error: unknown): void;
}

/** A machine and a started executor. The test decides when turns run and entries are applied. */
export function createManualLog(maxEntryBytes = 1 << 20) {
  const turns: (() => void)[] = [];
  const time = { now: 0, wall: 1_000 };
  const clock = { now: () => time.now, wallTime: () => time.wall };
  const scheduler = {
    nextTurn: (callback: () => void) => void turns.push(callback),
    setTimer: () => ({ cancel: () => undefined }),
  };
  const machine = new StoreMachine("test", memoryEngine(), {
    clock: { now: () => 0, wallTime: () => 0 },
    scheduler,
  });
  const storeClock = new StoreClock(machine, clock, () => time.wall);
  const proposals: Proposal[] = [];
  const createExecutor = (): Executor => {
    const propose = (entry: Uint8Array) =>
      new Promise<Uint8Array>((resolve, reject) => proposals.push({ entry, resolve, reject }));
    const executor = new Executor({
      machine,
      propose,
      maxEntryBytes,
      storeClock,
      clock,
      scheduler,
      random: systemRandom,
    });
    executor.start(1);
    return executor;
  };
  const turn = (): void => {
    for (const callback of turns.splice(0)) callback();
  };
  const apply = (index = 0): void => {
    for (const { entry, resolve } of proposals.splice(index, 1)) resolve(machine.apply(entry));
  };
  /** Runs turns and applies entries in order until nothing is left. */
  const drain = async (): Promise<void> => {
    do {
      turn();
      apply();
      await Promise.resolve();
    } while (turns.length + proposals.length > 0);
  };
  const reads = new Reads(machine, { query: async (request) => request }, storeClock);
  return {
    machine,
    executor: createExecutor(),
    createExecutor,
    reads,
    proposals,
    time,
    turn,
    apply,
    drain,
  };
}
