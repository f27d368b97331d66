/** Dynamic exports, which `import` cannot detect by static analysis. */
Object.assign(module.exports, { double: (n) => 2 * n });
