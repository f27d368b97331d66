import type { Random } from "@octopii/interfaces";
import type { ModuleDefinition } from "../definition/definition.js";
import { type GuardDependencies, Handlers } from "../executor/handlers.js";
import { DeadLetterReader, DeadLetterTable } from "../tasks/dead-letters.js";
import { cancelTimer, enqueueEffect, scheduleTimer } from "../tasks/schedule.js";

/** Binds a definition's handlers to contexts with randomness, timers, effects and dead letters. */
export function createHandlers(
  definition: ModuleDefinition,
  random: Random,
  guard: GuardDependencies,
): Handlers {
  const handlers: Handlers = new Handlers(
    definition,
    {
      forQuery: (view) => ({ deadLetters: new DeadLetterReader(view) }),
      forCommand: (tx) => ({
        random() {
          tx.checkOpen();
          return random.uint32() / 2 ** 32;
        },
        schedule(timer, command, input) {
          handlers.checkCommand(command, input);
          scheduleTimer(tx, random, timer, command, input);
        },
        cancel: (key) => cancelTimer(tx, key),
        enqueue: (effect, payload) => enqueueEffect(tx, random, definition, effect, payload),
        deadLetters: new DeadLetterTable(tx),
      }),
    },
    guard,
  );
  return handlers;
}
