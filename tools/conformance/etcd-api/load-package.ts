import { pathToFileURL } from "node:url";
import { repositoryRoot } from "../../shared/root.js";
import { locatePackage } from "../../shared/workspace.js";

/** Imports a built package, which starts several times faster than its sources. */
export const loadPackage = <Exports>(name: string): Promise<Exports> =>
  import(`${pathToFileURL(locatePackage(repositoryRoot, name))}/dist/index.js`);
