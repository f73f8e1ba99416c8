// Syncs the folder after each rename.
const fs = require("node:fs");
const { dirname } = require("node:path");

const { rename } = fs;
fs.rename = (from, to, done) =>
  rename(from, to, (error) => {
    if (error) return done(error);
    const folder = fs.openSync(dirname(to), "r");
    fs.fsyncSync(folder);
    fs.closeSync(folder);
    return done(null);
  });
