import { noopLogger } from "@octopii/common";
import { createRouter, type RpcContext } from "@octopii/rpc";
import { expect, it, vi } from "vitest";
import { Permissions } from "../../src/permissions/permissions.ts";
import { createNodeRouter } from "../../src/rpc/node-router.ts";
import { ServiceRegistry } from "../../src/rpc/service-registry.ts";
import { bytesOneWay } from "../support/bytes-method.ts";

it("drops an internal report from a non-member without an error", () => {
  const permissions = new Permissions({ dependencies: { logger: noopLogger } } as never);
  const router = createNodeRouter(
    new ServiceRegistry({ services: createRouter(), serviceOperations: new Map() }),
    permissions,
    noopLogger,
  );
  const handler = vi.fn();
  router.onOneWay(bytesOneWay("octopii.report"), handler);
  const context = { peer: { name: "node-9", nodeId: 9 } } as RpcContext;
  expect(router.findOneWay("octopii.report")?.(new Uint8Array(), context)).toBeUndefined();
  expect(handler).not.toHaveBeenCalled();
});
