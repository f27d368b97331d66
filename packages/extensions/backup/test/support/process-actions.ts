/** Lets a test call the functions of a child process. Arguments and results are JSON. */
import type { ChildProcess } from "node:child_process";

type Served = Record<string, (...args: never[]) => Promise<unknown>>;

export type Call<Actions extends Served> = <Name extends keyof Actions>(
  name: Name,
  ...args: Parameters<Actions[Name]>
) => Promise<Awaited<ReturnType<Actions[Name]>>>;

/** Answers the parent's calls, and exits when the parent does. */
export function serveActions<Actions extends Served>(actions: Actions): void {
  process.on(
    "message",
    ({ id, name, args }: { id: number; name: keyof Actions; args: unknown[] }) =>
      void (
        Reflect.apply(actions[name] as Served[string], undefined, args) as Promise<unknown>
      ).then(
        (result) => process.send?.({ id, result }),
        (error: Error) => process.send?.({ id, error: error.stack }),
      ),
  );
  process.on("disconnect", () => process.exit());
}

/** Returns a function that calls the child's actions. It rejects if the child has exited. */
export function connectActions<Actions extends Served>(
  child: ChildProcess,
  title: string,
): Call<Actions> {
  const pending = new Map<number, (reply: { result?: unknown; error?: string }) => void>();
  child.on("message", (reply: { id: number }) => pending.get(reply.id)?.(reply as object));
  child.on("exit", (code, signal) => {
    const error = `${title} has exited with ${signal ?? code}`;
    for (const settle of pending.values()) settle({ error });
  });
  return (name, ...args) =>
    new Promise((resolve, reject) => {
      const request = { id: pending.size, name, args };
      pending.set(request.id, ({ result, error }) =>
        error === undefined ? resolve(result as never) : reject(new Error(error)),
      );
      child.send(request, (cause) => {
        if (cause)
          reject(
            new Error(`${title} has exited with ${child.signalCode ?? child.exitCode}`, { cause }),
          );
      });
    });
}
