/** Makes a Node process on Linux report macOS, and hides /proc, /sys and abstract sockets from it. */
// oxlint-disable -- `node -r` needs CommonJS, which the type-aware rules cannot read
const fs = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const { Server } = require("node:net");

Object.defineProperty(process, "platform", { value: "darwin" });
process.execPath = process.env.IMITATED_NODE ?? process.execPath;

const LINUX_ONLY = /^\/(proc|sys|dev\/shm)(\/|$)/;
const hide = (path) => (LINUX_ONLY.test(String(path)) ? `/not-on-macos${path}` : path);

function hideFrom(owner, name) {
  const original = owner[name];
  if (original !== undefined) owner[name] = (path, ...rest) => original(hide(path), ...rest);
}

for (const name of ["access", "exists", "open", "readdir", "readFile", "readlink", "stat"]) {
  hideFrom(fs, `${name}Sync`);
  hideFrom(fs.promises, name);
}
syncBuiltinESMExports();

const { listen } = Server.prototype;
Server.prototype.listen = function (address, ...rest) {
  if (String(address?.path ?? address).startsWith("\0")) throw new Error("no abstract sockets");
  return listen.call(this, address, ...rest);
};
