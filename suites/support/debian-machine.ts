/** Runs a script in the emulated machine of .ci/build-debian-machine, which has no network. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import type { Test } from "tap";
import { packageRoot } from "../../harness/support/package-paths.ts";
import { waitFor } from "./command.ts";

const MACHINE = process.env["FAULTLINE_DEBIAN_MACHINE"];
const NODE = process.env["FAULTLINE_NODE_PREFIX"] ?? "";
const LEFT_OUT = new Set([".git", ".tap", ".faultline"].map((name) => join(packageRoot(), name)));
const KERNEL_FLAGS = "root=/dev/vda rw console=ttyS0 quiet no_timer_check mitigations=off";
/** QEMU emulates only AMD's virtualisation, which gives the machine a KVM of its own. */
const PROCESSOR = "Nehalem,vendor=AuthenticAMD,family=16,model=2,+svm,+npt";
const FAULTLINE = `#!/bin/sh
exec /job/node/bin/node /job/faultline/harness/cli/bin.js "$@"
`;

export const skipWithoutMachine = MACHINE === undefined && "needs .ci/build-debian-machine";

/** A folder that becomes the machine's /job. Its `bin` is on the script's PATH, with `faultline`. */
export function newJob(t: Test): string {
  const job = mkdtempSync(join(tmpdir(), "faultline-job-"));
  t.teardown(() => rmSync(job, { recursive: true, force: true }));
  const all = { recursive: true, verbatimSymlinks: true };
  for (const folder of ["bin", "lib"]) cpSync(join(NODE, folder), join(job, "node", folder), all);
  cpSync(packageRoot(), join(job, "faultline"), { ...all, filter: (path) => !LEFT_OUT.has(path) });
  mkdirSync(join(job, "bin"));
  writeFileSync(join(job, "bin/faultline"), FAULTLINE, { mode: 0o755 });
  return job;
}

/**
 * Gives the machine Compose, Toxiproxy's image and these images. Its engine's data folder is filled
 * natively, since a load there takes minutes.
 */
export async function copyDocker(job: string, images: readonly string[]): Promise<void> {
  const { stdout: compose } = await execa("which", ["docker-compose"]);
  cpSync(compose, join(job, "bin/docker-compose"), { dereference: true });
  const state = mkdtempSync(join(tmpdir(), "faultline-engine-"));
  const host = `--host=unix://${state}/socket`;
  const folders = [`--data-root=${job}/docker`, `--exec-root=${state}`, `--pidfile=${state}/pid`];
  const words = [
    "--net",
    "--mount",
    "dockerd",
    host,
    ...folders,
    "--bridge=none",
    "--iptables=false",
  ];
  const engine = execa("unshare", words, { reject: false });
  try {
    await waitFor(async () => !(await execa("docker", [host, "info"], { reject: false })).failed);
    const save = ["save", "ghcr.io/shopify/toxiproxy:2.12.0", ...images];
    await execa("docker", save, { buffer: false }).pipe("docker", [host, "load"]);
  } finally {
    engine.kill();
    await engine;
    rmSync(state, { recursive: true, force: true });
  }
}

/** Returns what the script printed. It runs as root, and ends at its first error. */
export async function runInMachine(job: string, script: string, timeout: number): Promise<string> {
  const cwd = mkdtempSync(join(tmpdir(), "faultline-machine-"));
  writeFileSync(join(job, "start"), `export PATH=/job/bin:$PATH\ncd /job\n${script}`);
  try {
    await execa("mke2fs", ["-q", "-t", "ext4", "-d", job, "job.raw", "8G"], { cwd });
    const { all } = await execa(
      "qemu-system-x86_64",
      [
        ...["-nodefaults", "-display", "none", "-no-reboot", "-machine", "q35"],
        // Its clock counts instructions. In real time, the hosts' timers alone would keep it busy.
        ...["-accel", "tcg", "-icount", "shift=0", "-cpu", PROCESSOR, "-m", "4096"],
        ...["-kernel", `${MACHINE}/kernel`, "-initrd", `${MACHINE}/initrd`],
        ...["-append", KERNEL_FLAGS, "-serial", "stdio", "-serial", "file:output"],
        ...["-drive", `file=${MACHINE}/root.raw,format=raw,if=virtio,snapshot=on`],
        ...["-drive", "file=job.raw,format=raw,if=virtio,cache=unsafe"],
        ...["-device", "virtio-rng-pci"],
      ],
      { cwd, timeout, stdin: "ignore", all: true, reject: false },
    );
    const output = readFileSync(join(cwd, "output"), "utf8").replaceAll("\r", "");
    if (output === "") throw new Error(`the script printed nothing. The console shows:\n${all}`);
    return output;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
