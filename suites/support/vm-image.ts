/**
 * Builds small bootable disks with the manual's script. `.ci/run` unpacks its packages into the folder
 * that FAULTLINE_VM_PARTS names.
 */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { packageRoot } from "../../harness/support/package-paths.ts";

const PARTS = process.env["FAULTLINE_VM_PARTS"] ?? "";

export function needsImage(): { readonly skip: string | false } {
  const isThere = existsSync(`${PARTS}/boot`) && PARTS !== "";
  const why = "needs QEMU, Redis and the packages that .ci/run unpacks into FAULTLINE_VM_PARTS";
  if (!isThere && process.env["FAULTLINE_REQUIRE_TOOLS"] === "1") throw new Error(why);
  return { skip: isThere ? false : why };
}

const SCRIPT = join(packageRoot(), "docs/examples/build-image.sh");

/** Writes the qcow2 file `image` into `cwd`. Without `appendfsync`, Redis has no persistence. */
export async function buildRedisImage(
  cwd: string,
  image: string,
  appendfsync?: string,
): Promise<void> {
  const durable = `redis-server --protected-mode no --appendonly yes --appendfsync ${appendfsync}`;
  const command = appendfsync === undefined ? [] : durable.split(" ");
  await execa("sh", [SCRIPT, image, ...command], { cwd });
}

/**
 * After a crash, ext4 can show an unsynced append as zeros up to the end of its block. Redis refuses
 * such a log, so the zeros are removed first.
 */
const UNSYNCED_REDIS = `log=appendonlydir/appendonly.aof.1.incr.aof
if [ -e $log ]; then /busybox tr -d '\\000' <$log >trimmed; /busybox mv trimmed $log; fi
LD_LIBRARY_PATH=. exec ./redis-server --protected-mode no --appendonly yes --appendfsync no`;
const COPY_REDIS = `redis=$(command -v redis-server)
cp -L "$redis" $(ldd "$redis" | awk '/=>/ { print $3 }') files`;

/** Writes the qcow2 file `image` into `cwd`. Its Redis has a log, but never syncs it. */
export async function buildUnsyncedImage(cwd: string, image: string): Promise<void> {
  mkdirSync(join(cwd, "files"));
  writeFileSync(join(cwd, "files/start"), UNSYNCED_REDIS);
  await execa("sh", ["-ec", COPY_REDIS], { cwd });
  await execa("sh", [SCRIPT, image, "dash", "start"], { cwd, env: { FILES: "files" } });
}

const SHELL_SERVER = `/busybox mkdir -p /bin; /busybox --install -s /bin; /bin/sync
exec /bin/nc -ll -p 23 -e /bin/sh`;

/** Writes `shell.qcow2` into `cwd`, and returns its path. Each client of port 23 gets a shell. */
export async function buildShellImage(cwd: string): Promise<string> {
  mkdirSync(join(cwd, "files"));
  writeFileSync(join(cwd, "files/start"), SHELL_SERVER);
  await execa("sh", [SCRIPT, "shell.qcow2", "dash", "start"], { cwd, env: { FILES: "files" } });
  return join(cwd, "shell.qcow2");
}

export const IMAGE_OPTIONS = "--option client=redis://vm:6379 --option memoryMB=256";
/** As long as `up` itself waits for an image. An emulated boot can take minutes. */
export const BOOT_MS = 300_000;

/** Returns `name`. No time is asserted, so the timeouts allow for a busy machine. */
export function writeScenario(cwd: string, name: string, ...steps: readonly string[]): string {
  const head = "topology: { failureTimeout: 2s }\nworkload: probe\nconverge: duplex";
  const expect = "expect: { intendedOutage: the VM reboots }";
  writeFileSync(join(cwd, name), `${head}\n${expect}\nsteps: [${steps.join(", ")}]`);
  return name;
}

/** It outlasts the failure timeout, so that the VM boots from the other copy. */
export const KILL = "{ atMs: 0, fault: restart-host, on: active, forMs: 3s }";
