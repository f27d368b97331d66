import { isObject } from "@octopii/common";

/**
 * Returns the options of a transfer with their own `metadata`. The lane reads it only once the
 * member is connected, when the caller may have reused the object. The lane also validates it.
 */
export function copyMetadata<Options extends object>(options: Options): Options {
  if (!("metadata" in options) || !isObject(options.metadata)) return options;
  return { ...options, metadata: { ...options.metadata } };
}
