/** The removal of a project, on an engine that miscounts containers that leave a network together. */
import { spawnSync } from "node:child_process";
import { chmodSync, readdirSync, readFileSync } from "node:fs";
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
const JOBS = ["job-1", "job-2"].map((name) => `${PROJECT}-${name}`);
const NETWORK = `${PROJECT}_clients`;

// A real engine loses the race rarely. This one does whenever two removals overlap.
const DOCKER = `#!/bin/sh
cd "$(dirname "$0")"
case "$1 $2" in
  "version "*) echo "$VERSION" ;;
  "ps -a") case "$*" in *status=*) ls containers | grep job || : ;; *) ls containers ;; esac ;;
  "network ls") ls networks ;;
  "network rm") shift 2; [ ! -e miscounted ] && cd networks && rm "$@" ;;
  "rm -fv")
    shift 2
    echo "$#" >>batches
    case "$VERSION $1" in 28.1*|*job*) cd containers && rm "$@"; exit ;; esac
    [ $# = 1 ] && mkdir leaving || touch miscounted
    sleep 0.05
    (cd containers && rm "$@")
    rmdir leaving ;;
esac
`;

function engine(t: Test, version = "20.10.24+dfsg1") {
  const dir = t.testdir({
    docker: DOCKER,
    containers: Object.fromEntries([...CONTAINERS, ...JOBS, "other"].map((name) => [name, ""])),
    networks: { [NETWORK]: "", bridge: "" },
  });
  chmodSync(join(dir, "docker"), 0o755);
  // With Lima, projects have their folders in HOME, so no other test's folder is found.
  const env = {
    PATH: [dir, process.env["PATH"]].join(delimiter),
    HOME: dir,
    VERSION: version,
    DOCKER_CONTEXT: "lima",
  };
  const names = () => ["containers", "networks"].flatMap((kind) => readdirSync(join(dir, kind)));
  const batches = () => readFileSync(join(dir, "batches"), "utf8").trim().split("\n").sort();
  return { env, names, batches };
}

await t.test("the project's network goes, and nothing of another project", { skip }, async (t) => {
  const { env, names, batches } = engine(t);
  t.same(await removeAbandoned(env), [PROJECT]);
  t.same(names(), ["other", "bridge"]);
  t.same(batches(), ["1", "1", "1", "2"], "only the stopped containers go together");
});

await t.test("an engine that counts right removes all containers at once", { skip }, async (t) => {
  const { env, batches } = engine(t, "28.1.0");
  t.same(await removeProject(PROJECT, env), []);
  t.same(batches(), ["5"]);
});

await t.test("a network that the engine keeps is reported", { skip }, async (t) => {
  const { env } = engine(t);
  await attemptWith(env)(["docker", "rm", "-fv", ...CONTAINERS]);
  const [left, removed] = await Promise.all([removeProject(PROJECT, env), removeAbandoned(env)]);
  t.same(left, [NETWORK]);
  t.same(removed, [], "and a later run does not claim to have removed it");
});
