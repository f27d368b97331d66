import { expect, it } from "vitest";
import { Alarms } from "../../src/replication/alarms.ts";
import {
  DivergenceDetector,
  type ReplicaHashes,
} from "../../src/replication/divergence/divergence-detector.ts";

const ignore = () => undefined;
const logger = { trace: ignore, debug: ignore, info: ignore, warn: ignore, error: ignore };
const voters = [1, 2, 3, 4, 5];
const configuration = {
  voters,
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

it("is not outvoted by a member whose majority predates their difference", () => {
  const detectors = voters.map((id) => new DivergenceDetector(id, new Alarms(logger, ignore)));
  const get = (id: number) => detectors[id - 1] as DivergenceDetector;
  // Node 5 is wrong from the first entry on, and node 4 from the second.
  const getHashes = (id: number, index: number): ReplicaHashes => ({
    skips: 0,
    results: [],
    digests: [[index, index, id >= 6 - index ? id : 0]],
  });
  const send = (from: number, index: number): void => {
    for (const to of voters.filter((id) => id !== from)) {
      const report = { ...getHashes(from, index), hasMajority: get(from).outvotes(to) };
      get(to).compare(getHashes(to, index), from, report);
      get(to).updateAlarm(configuration);
    }
  };
  const listOutvoted = () => voters.filter((id) => get(id).listOutvoting().length > 0);
  for (const from of [...voters, ...voters]) send(from, 1);
  expect(listOutvoted()).toEqual([5]);
  send(4, 2);
  expect(listOutvoted()).toEqual([5]);
  for (const from of [...voters, ...voters]) send(from, 2);
  expect(listOutvoted()).toEqual([4, 5]);
});
