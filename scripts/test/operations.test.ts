// Runs the `sh` blocks of docs/OPERATIONS.md in order, with `bash -e`, against three real nodes.
//
// - The working directory has `node-1.json` to `node-4.json` (node 4 is not a member yet),
//   `client.json` with the admin role, and the certificate authority in `ca`.
// - `octopii` is on PATH, and `OCTOPII_CLIENT_CONFIG` is set.
// - `systemctl start|stop|restart octopii@N` controls node N. Its HTTP address is in `$HTTP_N`.
// - A block that needs anything else is preceded by `<!-- tested in FILE -->`, or by
//   `<!-- not run: REASON -->`.
