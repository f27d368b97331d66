/** Exports that `import` does not see, for only running the module tells them. */
Object.assign(module.exports, { double: (n) => 2 * n });
