import { expect, it } from "vitest";
import { createMemoryLogStorage, createMemoryNetwork } from "../../src/conformance/index.ts";
import { openRaftNode } from "../../src/index.ts";
import { withVoters } from "./group.ts";
import { createMemoryKeyValue } from "./memory-key-value.ts";

it("accepts a state machine again after a failed open, but not after a node has run", async () => {
  const stateMachine = createMemoryKeyValue();
  const open = (storage = createMemoryLogStorage()) =>
    openRaftNode(
      { id: 1, initialConfiguration: withVoters(1) },
      { storage, network: createMemoryNetwork().connect(1), stateMachine },
    );
  const broken = createMemoryLogStorage();
  broken.load = () => Promise.reject(new Error("EIO"));
  await expect(open(broken)).rejects.toThrow("EIO");
  await (await open()).close();
  await expect(open()).rejects.toThrow("already used this stateMachine");
});
