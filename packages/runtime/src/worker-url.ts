// Load this module only with `import()`. In a CommonJS project, Jest cannot parse a file that uses
// `import.meta`, so a static import would make the whole package fail to load.

/** The script of the worker threads. */
export const workerUrl: string = new URL("./piscina-worker.js", import.meta.url).href;
