/** The removal of a project, on an engine that miscounts containers that leave a network together. */
import { spawnSync } from "node:child_process";
import { chmodSync, readdirSync } from "node:fs";
import { delimiter, join } from "node:path";
import t, { type Test } from "tap";
import { attemptWith } from "../../../../harness/docker/command.ts";
import {
  newProjectName,
  removeAbandoned,
  removeProject,
} from "../../../../harness/docker/leftovers.ts";

const skip = process.platform === "win32" && "needs a POSIX shell";
const ENDED_PID = spawnSync(process.execPath, ["--version"]).pid;
const PROJECT = newProjectName().replace(/-\d+-(?=\w+$)/, `-${ENDED_PID}-`);
const CONTAINERS = ["host-a", "host-b", "switch-a"].map((name) => `${PROJECT}-${name}`);
const NETWORK = `${PROJECT}_clients`;

// A real engine loses the race rarely. This one does whenever two removals overlap.
const DOCKER = `#!/bin/sh
cd "$(dirname "$0")"
case "$1 $2" in
  "ps -a") ls containers ;;
  "network ls") ls networks ;;
  "network rm") shift 2; [ ! -e miscounted ] && cd networks && rm "$@" ;;
  "rm -fv")
    shift 2
    [ $# = 1 ] && mkdir leaving || touch miscounted
    sleep 0.05
    (cd containers && rm "$@")
    rmdir leaving ;;
esac
`;

function engine(t: Test) {
  const dir = t.testdir({
    docker: DOCKER,
    containers: Object.fromEntries([...CONTAINERS, "other"].map((name) => [name, ""])),
    networks: { [NETWORK]: "", bridge: "" },
  });
  chmodSync(join(dir, "docker"), 0o755);
  // With Lima, projects have their folders in HOME, so no other test's folder is found.
  const env = {
    PATH: [dir, process.env["PATH"]].join(delimiter),
    HOME: dir,
    DOCKER_CONTEXT: "lima",
  };
  const names = () => ["containers", "networks"].flatMap((kind) => readdirSync(join(dir, kind)));
  return { env, names };
}

await t.test("the project's network goes, and nothing of another project", { skip }, async (t) => {
  const { env, names } = engine(t);
  t.same(await removeAbandoned(env), [PROJECT]);
  t.same(names(), ["other", "bridge"]);
});

await t.test("a network that the engine keeps is reported", { skip }, async (t) => {
  const { env } = engine(t);
  await attemptWith(env)(["docker", "rm", "-fv", ...CONTAINERS]);
  const [left, removed] = await Promise.all([removeProject(PROJECT, env), removeAbandoned(env)]);
  t.same(left, [NETWORK]);
  t.same(removed, [], "and a later run does not claim to have removed it");
});
