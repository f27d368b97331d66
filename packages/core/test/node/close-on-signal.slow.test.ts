import { spawnSync } from "node:child_process";
import { describe, expect, it } from "vitest";

const source = new URL("../../dist/index.js", import.meta.url);

/** Runs a process that would never end by itself. Its clock advances only by setting `now`. */
function run(body: string) {
  const script = `
    import { closeOnSignal } from "${source.href}";
    import { EventEmitter } from "node:events";
    let now = 0;
    performance.now = () => now;
    setInterval(() => {}, 1000);
    ${body}`;
  const args = ["--input-type=module", "--eval", script];
  return spawnSync(process.execPath, args, {
    encoding: "utf8",
    timeout: 50_000,
    killSignal: "SIGUSR2",
  });
}

/** Registers one target for each body of `close()`, and sends SIGTERM. */
function terminate(...bodies: string[]) {
  const calls = bodies.map((body) => `closeOnSignal({ async close() { ${body} } });`);
  return run(`${calls.join("")} process.kill(process.pid, "SIGTERM");`);
}

const closeSlowly = `await new Promise((done) => setTimeout(done, 50)); console.log("closed");`;

describe("closeOnSignal", () => {
  it("exits with 0 after close() has finished", () => {
    const result = terminate(`await new Promise(setImmediate); console.log("closed");`);
    expect(result).toMatchObject({ status: 0, stdout: "closed\n" });
  });

  it("prints the error and kills the process if close() fails", () => {
    const { signal, stderr } = terminate(`throw new Error("the disk hangs");`);
    expect(signal).toBe("SIGKILL");
    expect(stderr).toContain("the disk hangs");
  });

  it("ignores a duplicate signal", () => {
    const result = terminate(`process.kill(process.pid, "SIGTERM"); ${closeSlowly}`);
    expect(result).toMatchObject({ status: 0, stdout: "closed\n" });
  });

  it("keeps running after SIGHUP", () => {
    const result = run(`
      closeOnSignal({ close: () => console.log("closed") });
      process.kill(process.pid, "SIGHUP");
      setTimeout(() => { console.log("running"); process.kill(process.pid, "SIGTERM"); }, 100);`);
    expect(result).toMatchObject({ status: 0, stdout: "running\nclosed\n" });
  });

  it("waits for every target, even if another has closed or failed", () => {
    expect(terminate("", closeSlowly)).toMatchObject({ status: 0, stdout: "closed\n" });
    const result = terminate(`throw new Error("no");`, closeSlowly);
    expect(result).toMatchObject({ signal: "SIGKILL", stdout: "closed\n" });
  });

  it("does not close a target that was removed", () => {
    const result = run(`
      closeOnSignal({ close: () => console.log("kept") });
      closeOnSignal({ close: () => console.log("removed") })();
      process.kill(process.pid, "SIGTERM");`);
    expect(result).toMatchObject({ status: 0, stdout: "kept\n" });
  });

  it.each(["events", "cluster: { events }"])("exits with 1 after a fatal error in %s", (field) => {
    const result = run(`
      const events = new EventEmitter();
      closeOnSignal({ ${field}, async close() { ${closeSlowly} } });
      events.emit("node:stopped", { error: new Error("EIO") });`);
    expect(result).toMatchObject({ status: 1, stdout: "closed\n" });
    expect(result.stderr).toContain("EIO");
  });

  it("closes the node after a server has responded, and before its streams end", () => {
    const result = run(`
      const { createServer } = await import("node:http");
      let stream;
      const server = createServer(({ url }, response) => {
        if (url === "/stream") return (stream = response).flushHeaders();
        process.once("SIGTERM", () => setTimeout(() => response.end(console.log("responded")), 50));
        process.kill(process.pid, "SIGTERM");
      });
      const end = () => stream.end(() => console.log("stream ended"));
      closeOnSignal({ close: () => void setTimeout(end, 50, console.log("closed")) }, { server });
      await new Promise((listening) => server.listen(0, "127.0.0.1", listening));
      const url = "http://127.0.0.1:" + server.address().port;
      (await fetch(url + "/stream")).text();
      fetch(url);`);
    expect(result).toMatchObject({ status: 0, stdout: "responded\nclosed\nstream ended\n" });
  });

  it("lets a later signal end a close() that hangs", () => {
    const result = terminate(
      `now = 501; process.kill(process.pid, "SIGINT"); await new Promise(() => {});`,
    );
    expect(result.signal).toBe("SIGINT");
  });
});
