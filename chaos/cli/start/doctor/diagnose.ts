/**
 * `faultline doctor`: checks prerequisites and timing noise. Most checks concern the test bed
 * `local`, which runs a cluster as processes on this machine. It removes the files it writes, and
 * installs nothing but Toxiproxy's image, in which it tries Docker's devices.
 */

import { accessSync, constants } from "node:fs";
import { resolve } from "node:path";
import { bind } from "../../../../harness/bed/local/cluster-number.ts";
import { LOCALHOST } from "../../../../harness/bed/local/port-block.ts";
import { hasLoopbackRange, requirePosix } from "../../../../harness/bed/local/requirements.ts";
import { findLibfaketime } from "../../../../harness/bed/process/libfaketime.ts";
import { mounterHere, requireMountTools } from "../../../../harness/bed/process/mount-tools.ts";
import { findOnPath, locateProxy } from "../../../../harness/bed/proxy/find-proxy.ts";
import type { Env } from "../../../../harness/docker/file/deployment.ts";
import { describeAccelerators } from "../../../../harness/guests/image/accelerator.ts";
import { requireCheckpointTools } from "../../../../harness/guests/image/checkpoints.ts";
import { QEMU } from "../../../../harness/guests/image/qemu.ts";
import { requireIsolationTools } from "../../../../harness/guests/native/isolation-tools.ts";
import type { StartContext } from "../../../../harness/rig/definition.ts";
import { installedVersion } from "../../../../harness/servers/adapter/programs.ts";
import { HarnessError, messageOf } from "../../../../harness/support/errors.ts";
import { escapeControls } from "../../../../harness/support/input/escape.ts";
import { nearestFolder } from "../../../../harness/support/nearest-folder.ts";
import { availableResources } from "../../../../harness/support/resources.ts";
import { noiseIn } from "../../../../harness/support/starvation.ts";
import { SYSTEMS } from "../../../../harness/systems/registry.ts";
import { painter, wrap } from "../../../../reports/support/screen.ts";
import { type Shell, STATUS } from "../../shared/shell.ts";
import { diagnoseDocker } from "./docker.ts";
import { type Finding, findOptional, type OptionalFinding } from "./finding.ts";
import { measureFlush, measureMachine, measureProxy, type Times } from "./measure.ts";
import { diagnoseSites } from "./sites.ts";
import { judgeUses, type Use } from "./uses.ts";

const NODE_MIN = [20, 20] as const;
const CORES_MIN = 2;
const MEMORY_MIN_MIB = 1_024;

/** @param folder where runs will be written */
export async function diagnose(folder: string, env: Env): Promise<readonly Finding[]> {
  const machine = await measureMachine();
  const load = Math.max(0, machine.cores - machine.idleCores);
  const { cores, memoryMiB } = availableResources();
  const checks = [
    checkNode(),
    checkProxy(env),
    await checkLoopback(),
    judgeCores(cores, load, Math.max(cores, machine.cores)),
    checkMemory(memoryMiB),
    checkFolder(folder),
  ];
  return [
    ...checks,
    ...(await measured(checks, machine.timers, folder, env)),
    ...(await findServers(env)),
  ];
}

function checkNode(): Finding {
  const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
  const [wantedMajor, wantedMinor] = NODE_MIN;
  const isEnough = major > wantedMajor || (major === wantedMajor && minor >= wantedMinor);
  const hint = isEnough ? null : `Install Node ${NODE_MIN.join(".")} or newer.`;
  return { name: "node", state: isEnough ? "ok" : "missing", found: process.version, hint };
}

function checkProxy(env: Env): Finding {
  const name = "toxiproxy";
  try {
    const source = locateProxy({ env });
    if (source?.kind === "embedded") {
      const hint = "Its timings are not comparable with Toxiproxy's.";
      return { name, state: "warn", found: "the embedded proxy", hint };
    }
    if (source !== null) {
      const found = source.kind === "url" ? `server at ${source.url}` : source.path;
      return { name, state: "ok", found, hint: null };
    }
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
    return { name, state: "missing", found: error.message, hint: error.hint };
  }
  if (findOnPath("go", env["PATH"]) !== null) {
    const hint = "The first run in bed local downloads it, or else builds it.";
    return { name, state: "warn", found: "not installed; Go is available", hint };
  }
  const hint =
    "The first run in bed local downloads it or falls back to the embedded proxy. To use your own, put toxiproxy-server on PATH or set FAULTLINE_TOXIPROXY.";
  return { name, state: "warn", found: "not installed; no Go to build it", hint };
}

async function checkLoopback(): Promise<Finding> {
  const name = "loopback";
  try {
    requirePosix();
    if (await hasLoopbackRange()) return judged(name, "all of 127.0.0.0/8 can be bound", null);
    (await bind({ address: LOCALHOST, port: 0 }))?.close();
    return judged(name, `only ${LOCALHOST}, so each cluster gets a block of ports`, null);
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
    return failed(name, error, error.hint);
  }
}

/**
 * @param cores available to this process
 * @param load the cores that other work keeps busy, on the whole machine even in a container
 */
export function judgeCores(cores: number, load: number, machineCores: number = cores): Finding {
  const limit = cores < machineCores ? ` (limited; the machine has ${machineCores})` : "";
  const found = `${cores}${limit}, ${load.toFixed(1)} busy with other work`;
  if (cores < CORES_MIN) {
    return judged("cores", found, `Real-time measurements need ${CORES_MIN} cores. Use --bed sim.`);
  }
  const hint = "The machine is busy, so real-time measurements are unreliable.";
  const noise = noiseIn({ cores: machineCores, idleCores: machineCores - load });
  return judged("cores", found, noise.length > 0 ? hint : null);
}

function checkMemory(memoryMiB: number): Finding {
  const hint = `Allow ${MEMORY_MIN_MIB} MiB for a cluster of real processes, or use --bed sim.`;
  return judged("memory", `${memoryMiB} MiB`, memoryMiB < MEMORY_MIN_MIB ? hint : null);
}

function checkFolder(folder: string): Finding {
  const nearest = nearestFolder(folder);
  try {
    accessSync(nearest, constants.W_OK | constants.X_OK);
    return { name: "run folder", state: "ok", found: folder, hint: null };
  } catch {
    const hint = "Choose a writable folder with --out.";
    return { name: "run folder", state: "missing", found: `${nearest} is not writable`, hint };
  }
}

/** Above these times (ms), a run would measure this machine rather than the system under test. */
const LIMITS = { flushP95: 10, loopMax: 50, proxyP50: 1 } as const;

/** Skips measurements whose prerequisites are missing. */
async function measured(
  checks: readonly Finding[],
  timers: Times,
  folder: string,
  env: Env,
): Promise<readonly Finding[]> {
  const isThere = (...names: readonly string[]): boolean =>
    checks.every(({ name, state }) => state !== "missing" || !names.includes(name));
  const flush = isThere("run folder") ? await flushFinding(folder) : null;
  const loop = loopFinding(timers);
  const proxy = isThere("toxiproxy", "loopback") ? await proxyFinding(env) : null;
  return [flush, loop, proxy].filter((finding) => finding !== null);
}

function failed(name: string, error: unknown, hint: string): Finding {
  const found = messageOf(error);
  return { name, state: "missing", found, hint };
}

async function flushFinding(folder: string): Promise<Finding> {
  const name = "fdatasync";
  try {
    const times = await measureFlush(nearestFolder(folder));
    const isSlow = times.p95 > LIMITS.flushP95;
    const hint = "This disk inflates write latency. Choose a faster one with --out.";
    return judged(name, `4 KiB: ${textOf(times)}`, isSlow ? hint : null);
  } catch (error: unknown) {
    return failed(name, error, "Choose a folder on another disk with --out.");
  }
}

function loopFinding(times: Times): Finding {
  const isLate = times.max > LIMITS.loopMax;
  const hint = isLate ? "Late timers inflate downtime and can cause false failovers." : null;
  return judged("timers", `late by ${textOf(times)}`, hint);
}

async function proxyFinding(env: Env): Promise<Finding | null> {
  const source = locateProxy({ env });
  if (source === null) return null;
  try {
    const { name, straight, through } = await measureProxy(source, env);
    const isSlow = through.p50 > LIMITS.proxyP50;
    const hint = isSlow ? "This overhead adds to the latency of every write." : null;
    const found = `round trip through ${name}: ${textOf(through)}; direct p50 ${straight.p50.toFixed(2)} ms`;
    return judged("proxy", found, hint);
  } catch (error: unknown) {
    // The error's own hint names a log that was deleted after the measurement.
    const hint = "Set FAULTLINE_TOXIPROXY to a working Toxiproxy, or to embedded.";
    return failed("proxy", error, hint);
  }
}

function judged(name: string, found: string, hint: string | null): Finding {
  return { name, state: hint === null ? "ok" : "warn", found, hint };
}

function textOf({ p50, p95, max, n }: Times): string {
  return `p50 ${p50.toFixed(2)}, p95 ${p95.toFixed(2)}, max ${max.toFixed(2)} ms (n = ${n})`;
}

const ONLY_ON_LINUX: OptionalFinding = {
  name: "other servers",
  state: "warn",
  found: "adapters such as --system etcd, native guests and VM images need Linux",
  hint: "The pair needs none of them. For those, use a Linux VM.",
};

/** Looks for optional software. Only some runs need it, so its absence is a warning. */
export function findServers(env: StartContext["env"]): Promise<readonly OptionalFinding[]> {
  if (process.platform !== "linux") return Promise.resolve([ONLY_ON_LINUX]);
  const systems = SYSTEMS.filter(({ servers }) => servers?.installed !== undefined);
  return Promise.all([
    ...systems.map(({ name, servers }) =>
      find(
        name,
        `--system ${name}`,
        async () => (await servers?.installed?.(env)) ?? "version unknown",
      ),
    ),
    find("native guests", "--guest postgres, redis or a program", async () => {
      requireMountTools(env);
      requireIsolationTools(env);
      return mounterHere() === "loop" ? "ext4 on a loop device" : "fuse2fs; root gets real ext4";
    }),
    find("libfaketime", "jump-clock on a server", async () => findLibfaketime()),
    find("VM images", "--guest with a raw or qcow2 file", async () => {
      return `QEMU ${await installedVersion({ requires: QEMU }, env)}`;
    }),
    find("checkpoints", "a VM image at Level 3", async () => {
      await installedVersion({ requires: QEMU }, env);
      requireCheckpointTools(env);
      return "VM images can run at Level 3";
    }),
    find("accelerator", "a VM", async () => describeAccelerators(env)),
  ]);
}

async function find(
  name: string,
  user: string,
  look: () => Promise<string>,
): Promise<OptionalFinding> {
  const finding = await findOptional(name, look);
  if (finding.state === "ok") return finding;
  return { ...finding, found: `${finding.found}; only ${user} needs it` };
}

interface Diagnosis {
  /** Absent with `--ssh`. */
  readonly uses?: readonly Use[];
  readonly findings: readonly Finding[];
}

async function diagnoseHere(folder: string, env: Env): Promise<Diagnosis> {
  // A container's start would disturb the measurements.
  const machine = await diagnose(folder, env);
  const docker = await diagnoseDocker(env);
  return { uses: judgeUses(docker, machine), findings: [...docker, ...machine] };
}

/** @returns the exit status: 0 when nothing is missing, else 3 */
export async function doctorCommand(
  options: { readonly json: boolean; readonly out: string; readonly ssh?: string },
  shell: Shell,
): Promise<number> {
  const folder = resolve(shell.cwd, options.out);
  const diagnosis =
    options.ssh === undefined
      ? await diagnoseHere(folder, shell.env)
      : { findings: await diagnoseSites(options.ssh, folder, shell) };
  const isReady = diagnosis.findings.every(({ state }) => state !== "missing");
  if (options.json) shell.out(`${JSON.stringify({ schema: 1, isReady, ...diagnosis }, null, 2)}\n`);
  else shell.out(render(diagnosis, isReady, shell));
  return isReady ? STATUS.done : STATUS.crashed;
}

function render(
  { uses = [], findings }: Diagnosis,
  isReady: boolean,
  { outScreen }: Shell,
): string {
  const paint = painter(outScreen);
  const colours = { ok: "green", warn: "yellow", missing: "red" } as const;
  const margin = " ".repeat(26);
  const lines = findings.flatMap(({ name, state, found, hint }) => {
    const texts = [...found.split("\n"), ...(hint === null ? [] : [hint])];
    const [first = "", ...rest] = texts.flatMap((text) =>
      wrap(escapeControls(text), outScreen.width - margin.length),
    );
    const head = `  ${paint(colours[state], state.padEnd(8))}${name.padEnd(16)}`;
    return [head + first, ...rest.map((line) => margin + line)];
  });
  const ofUses = uses.flatMap(({ name, canRun, needs, instead }) => [
    `  ${canRun ? paint("green", "yes") : paint("red", "no ")}     ${name}`,
    ...(canRun ? [] : [`          See below: ${needs.join(", ")}.`]),
    ...(instead === null ? [] : [`          Without Docker: ${instead}`]),
  ]);
  const opening = uses.length === 0 ? [] : ["Can it run on your compose file?", ...ofUses, ""];
  const ready = uses.every(({ canRun }) => canRun)
    ? "Ready to run."
    : "Ready for built-in guests and the simulator, so the exit status is 0.\nNot ready for your compose file.";
  const last = isReady ? ready : "Not ready: fix the items marked missing.";
  return `${[...opening, ...lines, "", last].join("\n")}\n`;
}
