/** A service gets the user's own files with their owners, whoever can read them. */
import { chmodSync, chownSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { skipWithoutDocker } from "../../support/docker.ts";

const skip = skipWithoutDocker || (process.getuid?.() !== 0 && "needs root");
const options = { skip, timeout: 300_000 };

/** The user has another `data` than the engine, and no right to other users' files. */
const AS_USER = `mount --bind own-data data
exec setpriv --bounding-set=-dac_override,-chown,-fowner,-dac_read_search "$@"`;

await t.test("an unreadable key, and a folder that the engine does not see", options, async (t) => {
  const dir = t.testdir({
    key: "key",
    data: { "of-the-engine": "" },
    "own-data": { "of-the-user": "" },
    // It fails at once, and the error quotes its log.
    "compose.yml": `services:
  app:
    image: node:24-slim
    command: [sh, -c, "find /key /data -type f -printf '%p:%U:%m:%s,'; exit 1"]
    volumes: [./key:/key:ro, ./data:/data]`,
  });
  chownSync(join(dir, "key"), 999, 999);
  chmodSync(join(dir, "key"), 0o400);
  const program = [process.execPath, join(packageRoot(), "harness/cli/bin.js")];
  const words = "run crash/app --system compose.yml --workload http://app:8080/".split(" ");
  const { all } = await execa(
    "unshare",
    ["--mount", "sh", "-ec", AS_USER, "user", ...program, ...words],
    { cwd: dir, env: { NODE_OPTIONS: undefined }, reject: false, all: true },
  );
  t.match(all, "/key:999:400:3,/data/of-the-user:");
});
