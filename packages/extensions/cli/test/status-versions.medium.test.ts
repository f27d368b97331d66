import { expect, it } from "vitest";
import { octopii } from "./support/in-process.ts";
import { handWrittenCounter, Service, typedCounter } from "./support/service.ts";

it.each([
  ["typed", typedCounter, "version 1, release 0, state version 1, ", [1, 0, 1]],
  ["hand-written", handWrittenCounter, "", [null, null, null]],
])("shows the versions of a %s machine", async (_, counter, text, numbers) => {
  const service = await Service.create(counter, [1]);
  await service.start([1]);
  const [version, release, stateVersion] = numbers;
  expect((await octopii("status")).stdout).toContain(
    `\nNode 1: ${text}Octopii unbuilt, cluster version 4\n`,
  );
  expect(JSON.parse((await octopii("status", "--json")).stdout).nodes).toMatchObject([
    { version, release, stateVersion, octopiiVersion: "unbuilt", clusterVersion: 4 },
  ]);
});
