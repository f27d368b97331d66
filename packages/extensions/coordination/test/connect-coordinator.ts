import { connect } from "@octopii/store";
import { asClient, getSystem, members } from "@octopii/test-helpers/simulated-cluster";
import type { World } from "@octopii/testing";
import { type coordinationStore, createCoordinator } from "../src/index.ts";

/** Starts a remote client of the simulated cluster, in its own process. */
export function connectCoordinator(world: World, name: string) {
  const process = world.process(name, { identity: asClient("admin", name) });
  const { clock, scheduler } = process;
  const addresses = members.map(({ address }) => address);
  const store = connect<typeof coordinationStore>({ addresses }, getSystem(process));
  return { ...createCoordinator(store, { clock, scheduler }), store, process };
}
