// Tests break nodes on purpose, and most pass no logger. This drops the lines of the default logger
// and of `toErrorResponse` in the test's own process. Set SHOW_NODE_LOGS=1 to see them.

const isInstalled = Symbol.for("octopii.hideNodeLogs");
const { stderr } = process;

// Test files share a process, and each runs this file again.
if (!(isInstalled in stderr) && process.env.SHOW_NODE_LOGS === undefined) {
  const write = stderr.write.bind(stderr) as (...args: unknown[]) => boolean;
  Object.assign(stderr, {
    [isInstalled]: true,
    write: (chunk: unknown, ...rest: unknown[]) =>
      (typeof chunk === "string" && /^\S+ (warn |error) octopii: /.test(chunk)) ||
      write(chunk, ...rest),
  });
}
