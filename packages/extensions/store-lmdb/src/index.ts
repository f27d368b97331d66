/**
 * Keeps the tables of `@octopii/store` on disk, in LMDB.
 *
 * @packageDocumentation
 */

export { lmdbEngine } from "./lmdb-engine.ts";
