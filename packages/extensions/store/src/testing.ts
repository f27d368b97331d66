/**
 * An isolated store for unit tests. It works with any test runner.
 *
 * @packageDocumentation
 */

export { type TestStore, testStore } from "./test-store/test-store.js";
