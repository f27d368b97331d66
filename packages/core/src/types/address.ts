const addressPattern = /^(?:\[[0-9a-fA-F:.%a-z]+\]|[^\s:[\]]+):(\d{1,5})$/;

/** Whether `address` is a host and a port. @param minPort - 0 where "any free port" makes sense. */
export function isAddress(address: unknown, minPort: 0 | 1): boolean {
  if (typeof address !== "string") return false;
  const port = addressPattern.exec(address)?.[1];
  return port !== undefined && Number(port) >= minPort && Number(port) <= 65_535;
}
