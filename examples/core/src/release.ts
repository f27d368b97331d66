// `pnpm create-app` replaces this file with the starter's.
export { readRelease } from "../../starter/src/release.js";
