import { createHash, randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { invariant } from "../../../../node/core/invariant.ts";
import type {
  HostFile,
  ProcessFile,
  QuorumFile,
  SwitchFile,
} from "../../../../node/ports/process-file.ts";
import type { AddressPlan, LinkPlan, Members } from "../../../bed/local/address-plan.ts";
import { vmName } from "../../../record/by-vm.ts";
import { makeFolder } from "../../../record/make-folder.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { timingOf } from "../../../rig/sites.ts";
import { HarnessError, messageOf } from "../../../support/errors.ts";
import { forkRandom } from "../../../workload/forked-random.ts";
import { drConfigOf, recoveryHostsOf, volumesOf } from "../../pair/dr/dr-site.ts";
import { guestOf } from "../../pair/guests/registry.ts";
import { vmsOf } from "../vms.ts";
import { refuseOtherDr, refuseOtherLevel, requireAccess, storedClusterId } from "./stored-data.ts";
import { claimForGuest } from "./stored-guest.ts";

const SECRET_BYTES = 16;
const OWNER_ONLY = 0o600;
const OWNER_ONLY_FOLDER = 0o700;

export interface RunFiles {
  readonly cluster: string;
  readonly secret: string;
  /** By process name: the file given to it with `--file`. */
  readonly processFiles: ReadonlyMap<string, string>;
  /** The first VM's files by host, in host order. */
  readonly disks: ReadonlyMap<string, string>;
  /** Store file by quorum service. */
  readonly stores?: ReadonlyMap<string, string>;
}

export interface RunFilesOptions {
  readonly spec: ClusterSpec;
  readonly members: Members;
  readonly plan: AddressPlan;
  /** Folder for the secret and the process files; created if missing. */
  readonly privateDir: string;
  readonly runDir: string;
  /** Path of the guest's `.wasm`. */
  readonly guest: string;
  /** Folder of a process's disk or store. */
  readonly dataDirOf: (process: string) => string;
  /** Default: `<process>.log` in `runDir`. */
  readonly logFile?: string | undefined;
  /** The processes that have a disk. Default: the hosts. */
  readonly diskOwners?: readonly string[];
  /** Makes the files of hosts and services for a system other than the pair. */
  readonly fileOf?: (name: string, base: FileBase) => ProcessFile;
}

/**
 * Writes the secret and each process's configuration, readable only by their owner.
 * @throws HarnessError RUN_FOLDER if the folder is not writable
 */
export function writeRunFiles(options: RunFilesOptions): RunFiles {
  const { members, plan, privateDir, runDir, dataDirOf, fileOf } = options;
  const hosts = [...members.hosts, ...recoveryHostsOf(plan)];
  const { diskOwners = hosts } = options;
  const diskOf = (name: string): string => join(dataDirOf(name), `${name}.disk`);
  const disks = new Map(diskOwners.map((name) => [name, diskOf(name)]));
  refuseOtherLevel(diskOwners, diskOf);
  for (const name of [...diskOwners, ...members.services]) makeFolder(dataDirOf(name));
  const stores = new Map(
    members.services.map((name) => [name, join(dataDirOf(name), `${name}.store`)]),
  );
  for (const path of stores.values()) requireAccess(path);
  const secretFile = join(privateDir, "secret");
  const { cluster, secret } = identityOf(
    secretFile,
    [...disks.values()].flatMap((first) => members.vms.map((vm) => diskFileOf(first, vm))),
  );
  refuseOtherDr([...disks.values()], options.spec.dr !== undefined);
  claimForGuest(diskOwners.map(dataDirOf), options.spec);
  const base = (name: string) => {
    const control = plan.control.get(name);
    invariant(control !== undefined, "every process has a control address");
    return {
      schema: 1,
      cluster,
      secretFile,
      control,
      logFile: options.logFile ?? join(runDir, `${name}.log`),
    } as const;
  };
  const files: readonly (readonly [string, ProcessFile])[] = [
    ...hosts.map((name): [string, ProcessFile] => [
      name,
      fileOf?.(name, base(name)) ?? hostFile(name, base(name), disks, options),
    ]),
    ...members.services.map((name): [string, ProcessFile] => [
      name,
      fileOf?.(name, base(name)) ?? quorumFile(name, base(name), dataDirOf(name), options),
    ]),
    ...members.switches.map((name): [string, SwitchFile] => [
      name,
      switchFile(name, base(name), options),
    ]),
  ];
  const processFiles = new Map(files.map(([name]) => [name, join(privateDir, `${name}.json`)]));
  try {
    mkdirSync(privateDir, { recursive: true, mode: OWNER_ONLY_FOLDER });
    writeFileSync(secretFile, secret, { mode: OWNER_ONLY });
    for (const [name, content] of files) {
      const text = `${JSON.stringify(content, null, 2)}\n`;
      writeFileSync(join(privateDir, `${name}.json`), text, { mode: OWNER_ONLY });
    }
  } catch (cause: unknown) {
    throw new HarnessError("RUN_FOLDER", `cannot write into ${runDir}: ${messageOf(cause)}`, {
      hint: "Name a fresh, writable folder.",
      cause,
    });
  }
  return { cluster, secret, processFiles, disks, stores };
}

/** The first VM's file is `a.disk`. The others are beside it: `a.vm2.disk`. */
export function diskFileOf(first: string, vm: string = vmName(0)): string {
  return vm === vmName(0) ? first : first.replace(/disk$/, `${vm}.disk`);
}

/** A restarted cluster keeps the name on its disks; a restarted controller keeps the secret. */
function identityOf(
  secretFile: string,
  disks: readonly string[],
): Pick<RunFiles, "cluster" | "secret"> {
  const stored = existsSync(secretFile) ? readFileSync(secretFile, "utf8") : "";
  const secret = stored === "" ? randomBytes(SECRET_BYTES).toString("hex") : stored;
  const fresh = `c-${createHash("sha256").update(secret).digest("hex").slice(0, 32)}`;
  return { cluster: storedClusterId(disks) ?? fresh, secret };
}

const SEEDS = 2 ** 30;

export type FileBase = Pick<HostFile, "schema" | "cluster" | "secretFile" | "control" | "logFile">;

function hostFile(
  name: string,
  base: FileBase,
  disks: ReadonlyMap<string, string>,
  { spec, members, plan, guest }: RunFilesOptions,
): HostFile {
  const [lower = "", higher = ""] = members.hosts.includes(name)
    ? members.hosts
    : [name, vmsOf(spec)[0]?.preferred];
  const diskFile = disks.get(name);
  invariant(diskFile !== undefined, "every host has a disk");
  const dials = (channel: string): readonly LinkPlan[] =>
    plan.links.filter((link) => link.dialler === name && link.channel === channel);
  return {
    ...base,
    role: "host",
    host: name,
    diskFile,
    destageSeed: forkRandom(spec.seed, `destage ${name}`).below(SEEDS),
    timing: timingOf(spec),
    hardware: spec.hardware?.[name],
    vms: vmsOf(spec).map((vm) => ({
      ...vm,
      diskFile: diskFileOf(diskFile, vm.vm),
      hosts: [lower, higher],
      volumes: volumesOf(spec),
      guest,
      guestName: spec.guest === undefined ? undefined : guestOf(spec).name,
      memoryPages: spec.memoryPages,
      protect: vm.preferred,
      peerLoss: spec.peerLoss,
      policy: spec.policy,
      release: spec.release,
      mismatch: spec.mismatch,
      bootDelayMs: spec.bootDelayMs,
    })),
    paths: pathsOf(name, plan.links),
    dr: wanOf(name, spec, plan.links),
    services: dials("quorum").map(({ listener, listen }) => ({ id: listener, dial: listen })),
    switches: dials("lan").map(({ listener, listen }) => ({ id: listener, dial: listen })),
  };
}

function wanOf(name: string, spec: ClusterSpec, links: readonly LinkPlan[]): HostFile["dr"] {
  const { dr } = drConfigOf(spec, name);
  const link = links.find((it) => it.channel === "wan" && [it.dialler, it.listener].includes(name));
  if (dr === undefined || link === undefined) return undefined;
  const endpoint = link.dialler === name ? link.listen : link.upstream;
  return { ...dr, recoveryHost: link.listener, endpoint };
}

function pathsOf(name: string, links: readonly LinkPlan[]): HostFile["paths"] {
  return links
    .filter(({ channel }) => channel.startsWith("alink") || channel === "mgmt")
    .filter(({ dialler, listener }) => dialler === name || listener === name)
    .map(({ channel, dialler, listener, listen, upstream, from }) => {
      const role = channel === "mgmt" ? "mgmt" : "alink";
      return dialler === name
        ? { id: channel, role, peer: listener, listen: null, dial: listen, from }
        : { id: channel, role, peer: dialler, listen: upstream, dial: null, from: null };
    });
}

function quorumFile(
  name: string,
  base: FileBase,
  diskDir: string,
  { spec, plan }: RunFilesOptions,
): QuorumFile {
  return {
    ...base,
    role: "quorum",
    service: name,
    storeFile: join(diskDir, `${name}.store`),
    confirmAfterRestart: spec.confirmAfterRestart,
    listen: listenOf(name, "quorum", plan),
  };
}

function switchFile(name: string, base: FileBase, { plan, members }: RunFilesOptions): SwitchFile {
  const vms = members.vms.map((vm) => {
    const client = plan.clients.get(`${name}/${vm}`);
    invariant(client !== undefined, "every VM has an address at every site");
    return { vm, client };
  });
  return {
    ...base,
    role: "switch",
    switch: name,
    site: members.switches.indexOf(name) + 1,
    trunk: trunkOf(name, plan),
    listen: listenOf(name, "lan", plan),
    vms,
  };
}

/** Null where there is one site. */
function trunkOf(name: string, plan: AddressPlan): SwitchFile["trunk"] {
  const trunks = plan.links.filter(({ channel }) => channel === "trunk");
  const dialled = trunks.find(({ dialler }) => dialler === name);
  if (dialled !== undefined) return { peer: dialled.listener, listen: null, dial: dialled.listen };
  const heard = trunks.find(({ listener }) => listener === name);
  return heard === undefined ? null : { peer: heard.dialler, listen: heard.upstream, dial: null };
}

function listenOf(name: string, channel: string, plan: AddressPlan): LinkPlan["upstream"] {
  const link = plan.links.find((it) => it.listener === name && it.channel === channel);
  invariant(link !== undefined, "somebody dials every listener");
  return link.upstream;
}
