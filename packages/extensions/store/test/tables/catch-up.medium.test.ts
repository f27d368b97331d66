import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { expect, it } from "vitest";
import { createPeople, defineDirectory, plain } from "./directory.ts";

it("replays a long log in small batches, so that a restarted node stays responsive", async () => {
  const bytesByEvent = new Map<number, number>();
  let getEvent = () => 0;
  const { run, world, leader, follower, restart } = await startCluster(defineDirectory(plain), {
    dependencies: () => ({
      wrapStateMachine(machine) {
        const apply = machine.apply.bind(machine);
        machine.apply = (command, ...rest) => {
          bytesByEvent.set(getEvent(), (bytesByEvent.get(getEvent()) ?? 0) + command.length);
          return apply(command, ...rest);
        };
        return machine;
      },
    }),
  });
  for (let i = 0; i < 30; i++) await run(leader().commands.put(createPeople(1_000)));
  await world.runFor(500);
  bytesByEvent.clear();
  getEvent = () => world.events;
  await run((await restart(follower().cluster.id)).queries.note());
  expect(bytesByEvent.size).toBeGreaterThan(5);
  expect(Math.max(...bytesByEvent.values())).toBeLessThan(300_000);
});
