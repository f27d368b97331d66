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

/** Runs `body` with a listening `server` at `url`, which passes its requests to `handle`. */
function serve(body: string) {
  return run(`
    const { createServer } = await import("node:http");
    let handle;
    const server = createServer((request, response) => handle(request, response));
    await new Promise((listening) => server.listen(0, "127.0.0.1", listening));
    const url = "http://127.0.0.1:" + server.address().port;
    ${body}`);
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

  it("closes the node after a server has responded, and before its event streams end", () => {
    const result = serve(`
      const type = "text/event-stream";
      const heads = [
        (response) => response.setHeader("content-type", type),
        (response) => response.writeHead(200, { "Content-Type": type + "; charset=utf-8" }),
        (response) => response.writeHead(200, "OK", ["x-name", "content-type", "Content-Type", type]),
        (response) => response.writeHead(200, [["content-type", type]]),
      ];
      const streams = [];
      handle = ({ url }, response) => {
        if (url === "/stream") return streams.push(response), heads.pop()(response).flushHeaders();
        process.once("SIGTERM", () => setTimeout(() => response.end(console.log("responded")), 50));
        process.kill(process.pid, "SIGTERM");
      };
      const end = () => (console.log("streams end"), streams.forEach((one) => one.end()));
      closeOnSignal({ close: () => void setTimeout(end, 50, console.log("closed")) }, { server });
      while (heads.length > 0) (await fetch(url + "/stream")).text();
      fetch(url);`);
    expect(result).toMatchObject({ status: 0, stdout: "responded\nclosed\nstreams end\n" });
  });

  it("keeps the node open until a download has ended", () => {
    const result = serve(`
      handle = (_, response) => {
        response.writeHead(200).write("first");
        process.once("SIGTERM", () => {
          setTimeout(() => (now = 14_000), 30);
          setTimeout(() => response.end(console.log("downloaded")), 100);
        });
      };
      closeOnSignal({ close: () => console.log("closed") }, { server });
      (await fetch(url)).text();
      process.kill(process.pid, "SIGTERM");`);
    expect(result).toMatchObject({ status: 0, stdout: "downloaded\nclosed\n", stderr: "" });
  });

  it("logs the responses that it cuts, without their queries and the event streams", () => {
    const result = serve(`
      handle = ({ url }, response) =>
        response.writeHead(200, url === "/live" ? { "content-type": "text/event-stream" } : {}).write(":");
      closeOnSignal({ close() {} }, { server });
      for (const path of ["/live", "/artifact?token=secret"]) (await fetch(url + path)).text();
      setInterval(() => (now += 5_000), 20);
      process.kill(process.pid, "SIGTERM");`);
    expect(result.status).toBe(0);
    expect(result.stderr).toMatch(/cuts 1 unfinished HTTP response\(s\): GET \/artifact\b/);
    expect(result.stderr).not.toMatch(/secret|live/);
  });

  it("closes a node that has failed without waiting for a download", () => {
    const result = serve(`
      const events = new EventEmitter();
      handle = (_, response) => response.write("first");
      closeOnSignal({ events, close: () => void setInterval(() => (now += 5_000), 20) }, { server });
      (await fetch(url)).text();
      events.emit("node:stopped", { error: new Error("EIO") });`);
    expect(result.status).toBe(1);
  });

  it("lets a later signal end a close() that hangs", () => {
    const result = terminate(
      `now = 501; process.kill(process.pid, "SIGINT"); await new Promise(() => {});`,
    );
    expect(result.signal).toBe("SIGINT");
  });
});
