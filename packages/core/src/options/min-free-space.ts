const defaultMinFreeBytes = 256 * 1024 * 1024;
/** Far more than a node creates in a round. At most a tenth of the file system's inodes. */
export const minFreeInodes = 1_000;

/** Returns the `minFreeBytes` option, or its default for a file system of `totalBytes`. */
export const getMinFreeBytes = (
  config: { readonly minFreeBytes?: number | null },
  totalBytes: number,
): number => config.minFreeBytes ?? Math.min(defaultMinFreeBytes, totalBytes / 10);
