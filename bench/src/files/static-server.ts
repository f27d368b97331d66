/** Serves a folder with express.static. Arguments: `{ folder }` as JSON, and its probes' port. */
import express from "express";
import { serveProbes } from "../cluster/serve-probes.ts";
import { listenOnLoopback } from "./file-probes.ts";

const [json = "", port] = process.argv.slice(2);
const listening = listenOnLoopback(express().use(express.static(JSON.parse(json).folder)));

const probes = { getHttpPort: (): Promise<number> => listening };
export type StaticProbes = typeof probes;

serveProbes(Number(port), probes);
