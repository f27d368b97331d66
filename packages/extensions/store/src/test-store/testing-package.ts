// `@octopii/testing` is an optional peer. A static import would fail without saying what to do.
import { defineError, getErrorCode } from "@octopii/common";
import type * as Testing from "@octopii/testing";

/** `isTestingError` recognises these errors by their name. */
export const TestingError: typeof Testing.TestingError = defineError("TestingError");

/** @throws {TestingError} `OCTOPII_TESTING_STATE` if the package is not installed. */
export async function loadTesting(): Promise<typeof Testing> {
  try {
    return await import("@octopii/testing");
  } catch (cause) {
    // The second code is that of `require()`, to which Jest compiles the import for CommonJS.
    const code = getErrorCode(cause);
    if (code !== "ERR_MODULE_NOT_FOUND" && code !== "MODULE_NOT_FOUND") throw cause;
    const message = `testStore() needs the package @octopii/testing. Run "npm install --save-dev @octopii/testing".`;
    throw new TestingError("OCTOPII_TESTING_STATE", message, { cause });
  }
}
