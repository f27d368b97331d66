import type { FileSystem } from "@octopii/interfaces";
import { createRandom } from "../random/seeded-random.ts";
import { EventLoop } from "../world/event-loop.ts";
import { Lifetime } from "../world/simulated-event.ts";
import { Trace } from "../world/trace.ts";
import { DiskFileSystem } from "./disk-file-system.ts";
import { DiskDevice } from "./simulated-disk.ts";

/**
 * Creates an empty file system in memory. Its operations complete in microtasks, so it needs no
 * simulation, and fake timers do not affect it.
 */
export function createMemoryFileSystem(): FileSystem {
  const random = createRandom(0);
  const disk = new DiskDevice("memory", new EventLoop(random, new Trace(null)), random, {});
  disk.submit = (_operation, _path, _durable, _lifetime, execute) =>
    void Promise.resolve()
      .then(execute)
      .then((settle) => settle());
  return new DiskFileSystem(disk, new Lifetime("memory", 1));
}
