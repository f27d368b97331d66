export { systemClock } from "./clock.js";
export { blockingFileSystem, nodeFileSystem } from "./file-system.js";
export { systemHostName } from "./host-name.js";
export { systemRandom } from "./random.js";
export { systemResolveHost } from "./resolve-host.js";
export { systemScheduler } from "./scheduler.js";
export { printToStderr } from "./stderr.js";
