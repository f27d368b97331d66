// The errors that a node's files share with those of `testClient()`.
import { quoteStart } from "@octopii/common";
import { CoreError } from "../types/errors.ts";

export const createExistsError = (name: string): CoreError =>
  new CoreError(
    "OCTOPII_CORE_FILE_EXISTS",
    `The file ${quoteStart(name)} exists with other content. Use another name, or pass replace: true.`,
  );

export function createNotFoundError(name: string, wasOpen: boolean): CoreError {
  const problem = wasOpen ? "was deleted or replaced while it was read" : "does not exist";
  return new CoreError("OCTOPII_CORE_FILE_NOT_FOUND", `The file ${quoteStart(name)} ${problem}.`);
}

export const createUndeletableError = (): CoreError =>
  new CoreError(
    "OCTOPII_INVALID_INPUT",
    "An upload can be deleted only once it is reported as lost, because other records may share it. Remove its reference from the state instead.",
  );
