import { expect, it } from "vitest";
import { octopii } from "./support/in-process.ts";
import { handWrittenCounter, operate, Service, typedCounter } from "./support/service.ts";

const failure = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) });

it("lists and calls the handlers of a typed machine", async () => {
  const service = await Service.create(typedCounter, [1]);
  await service.start([1]);
  expect(await operate("call")).toBe("command  add\nquery    total\n");
  expect(await operate("call", "add", "5")).toBe("5\n");
  expect(await octopii("call", "--json", "add", "--", "-1")).toEqual({
    code: 1,
    stderr: expect.stringMatching(/^.*with NEGATIVE \(The amount is negative\.\).*\n$/),
    stdout: '{"rejection":"NEGATIVE"}\n',
  });
  expect(await octopii("call", "add", "2000000")).toMatchObject(failure(1, "rejected the call"));
  expect(await octopii("call", "add", "true")).toMatchObject(failure(1, "error ID"));
  expect(await octopii("call", "add", "1", "--kind", "query")).toMatchObject(
    failure(2, "has no query add"),
  );
  for (const _attempt of [1, 2]) await operate("call", "add", "1", "--idempotency-key", "a");
  expect(await operate("call", "total", "--json")).toBe('{"result":6}\n');
});

it("sends no command to a hand-written machine", async () => {
  const service = await Service.create(handWrittenCounter, [1]);
  await service.start([1]);
  expect(await octopii("call", "add", "5")).toMatchObject(failure(2, "hand-written"));
  expect(await service.read(1)).toBe(0);
});
