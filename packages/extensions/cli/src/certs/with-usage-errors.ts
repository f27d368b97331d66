import { usageError } from "../command/command.js";

/** Converts the `RangeError` for an invalid cluster or client name into a usage error. */
export async function withUsageErrors<T>(create: () => Promise<T>): Promise<T> {
  try {
    return await create();
  } catch (error) {
    if (error instanceof RangeError) throw usageError(error.message);
    throw error;
  }
}
