// Loaded with --require, this makes the QUIC binary fail to load in every process of a test run.
const { dlopen } = process;
process.dlopen = (module, path, ...flags) => {
  if (/quic[^/]*\.node$|quic-\w+-\w+\//.test(path)) throw new Error(`${path} is hidden`);
  return dlopen(module, path, ...flags);
};
