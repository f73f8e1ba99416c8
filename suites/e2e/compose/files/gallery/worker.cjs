// Opens the shared volume to the front end, and reports how many files it holds.
const fs = require("node:fs");

fs.chmodSync("/files", 0o777);
const count = (_request, reply) => reply.end(String(fs.readdirSync("/files").length));
require("node:http").createServer(count).listen(8080);
