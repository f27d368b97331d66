export { blockingFileSystem, nodeFileSystem } from "./file-system.js";
export { systemMeasureMemory } from "./memory.js";
export { systemRandom } from "./random.js";
export { systemHostName, systemResolveHost } from "./resolve-host.js";
export { backgroundScheduler, systemClock, systemScheduler } from "./scheduler.js";
export { admitLogLine, printToStderr } from "./stderr.js";
