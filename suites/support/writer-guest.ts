/** The module of a native guest that makes a backlog of any size on request. */

/** `/<n>` durably writes n MB of new data, and `/0` one block. */
const SERVER = `const { randomBytes } = require("node:crypto");
const fs = require("node:fs");
require("node:http").createServer((request, response) => {
  const megabytes = Number(request.url.slice(1));
  const file = fs.openSync("file" + megabytes, fs.constants.O_WRONLY | fs.constants.O_CREAT);
  fs.writeSync(file, randomBytes(4096));
  for (let done = 0; done < megabytes; done += 1) fs.writeSync(file, randomBytes(1e6));
  fs.fdatasyncSync(file);
  fs.closeSync(file);
  response.setHeader("connection", "close").end();
}).listen(Number(process.argv[2]), process.argv[1]);`;
export const WRITER_GUEST = `export default { name: "writer", port: 8080, connect() {},
  command: ({ address, port }) => [process.execPath, "-e", ${JSON.stringify(SERVER)}, address, String(port)] };`;
