/**
 * A conformance suite for storage engines. It works with any test runner.
 *
 * @packageDocumentation
 */

export { type EngineCase, engineSuite } from "./data/engine/engine-suite.js";
