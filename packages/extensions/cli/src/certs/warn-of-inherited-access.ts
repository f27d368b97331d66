import type { Io } from "../terminal/output.ts";

/**
 * On Windows, prints how to protect a key or secret that was just written. Windows ignores the mode
 * 0o600, and Node.js has no API for access lists.
 */
export function warnOfInheritedAccess(path: string, { stderr, env }: Io): void {
  if (process.platform !== "win32") return;
  // cmd.exe and PowerShell expand variables differently, so the command has the name itself.
  const user = env.USERNAME ?? "<user>";
  stderr.write(
    `Warning: on Windows, ${path} inherits the access list of its folder, so other users may be able to read it. To restrict it to your account, run:\n  icacls "${path}" /inheritance:r /grant:r "${user}:F"\n`,
  );
}
