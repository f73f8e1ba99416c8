/**
 * Imitates the container of a CI job. It has its own network, processes, host name, temporary folder
 * and copy of the project, and shares only the engine's API with the engine.
 */
import { existsSync, mkdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { packageRoot } from "../../harness/support/package-paths.ts";
import { skipWithoutDocker } from "./docker.ts";

const SOCKET = process.env["DOCKER_HOST"]?.replace("unix://", "") ?? "/var/run/docker.sock";

export const skipWithoutJobs: string | boolean =
  skipWithoutDocker ||
  ((process.getuid?.() !== 0 || !existsSync(SOCKET)) && "needs root and an engine's socket");

/** Serves the engine's socket over TCP, as GitLab's Docker service does. */
const SERVICE = `const net = require("net");
net.createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
  const engine = net.connect({ path: "/mnt/docker.sock", allowHalfOpen: true });
  client.on("error", () => engine.destroy()).pipe(engine).on("error", () => client.destroy()).pipe(client);
}).listen(2375, "192.0.2.1", () => require("fs").writeFileSync("/mnt/ready", ""));`;

const SCRIPT = `set -e
hostname job
ip link set lo up
ip address add 192.0.2.1/32 dev lo
mount -t tmpfs job /mnt
touch /mnt/docker.sock
mount --bind "$SOCKET" /mnt/docker.sock
printf '127.0.0.1 localhost\\n192.0.2.1 docker\\n' >/mnt/hosts
mount --bind /mnt/hosts /etc/hosts
mkdir -p "$TMPDIR"
mount -t tmpfs job "$TMPDIR"
mount --bind project checkout
cd checkout
"$1" -e "$SERVICE" &
until [ -f /mnt/ready ]; do sleep 0.05; done
"$@"`;

export const ENGINE_ADDRESSES = {
  "a Docker service": "tcp://docker:2375",
  "a mounted socket": "unix:///mnt/docker.sock",
} as const;

/**
 * Runs Faultline on `<dir>/project`, which the job has at `<dir>/checkout`. The engine sees whatever
 * the test has put at that second path.
 * @param line arguments, separated by spaces
 */
export async function inJob(
  dir: string,
  engine: string,
  line: string,
): Promise<{ readonly status: number | undefined; readonly printed: string }> {
  mkdirSync(join(dir, "checkout"), { recursive: true });
  const { PATH = "", DOCKER_CONFIG = "" } = process.env;
  const needed = [dir, process.execPath, homedir(), DOCKER_CONFIG, ...PATH.split(":")];
  const TMPDIR = needed.some((path) => path.startsWith("/tmp/")) ? "/mnt/tmp" : "/tmp";
  const env = { SOCKET, SERVICE, TMPDIR, DOCKER_HOST: engine, NODE_OPTIONS: undefined };
  const namespaces = ["--net", "--mount", "--uts", "--pid", "--mount-proc", "--kill-child"];
  const program = [process.execPath, join(packageRoot(), "harness/cli/bin.js")];
  const { exitCode, all } = await execa(
    "unshare",
    [...namespaces, "sh", "-c", SCRIPT, "job", ...program, ...line.split(" ")],
    { cwd: dir, env: { ...env, NO_PROXY: "docker" }, reject: false, all: true },
  );
  return { status: exitCode, printed: all };
}
