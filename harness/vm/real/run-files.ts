/**
 * Writes the files that a cluster's processes start from: the run's secret, and one configuration
 * file each (node/ports/process-file.ts). A system supplies those of its hosts and services.
 */

import { createHash, randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { invariant } from "../../../node/core/invariant.ts";
import type { HostFile, ProcessFile, SwitchFile } from "../../../node/ports/process-file.ts";
import type { AddressPlan, LinkPlan } from "../../bed/local/address-plan.ts";
import type { RealBed } from "../../bed/local/real-bed.ts";
import { configuredGuestOf } from "../../guests/registry.ts";
import { vmName } from "../../record/by-vm.ts";
import { makeFolder } from "../../record/make-folder.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { HarnessError, messageOf } from "../../support/errors.ts";
import { keepSecretsIn, relaySecrets } from "../../support/secrets-file.ts";
import { guestRouteOf } from "./guest-route.ts";
import { refuseOtherDr, refuseOtherLevel, requireAccess, storedClusterId } from "./stored-data.ts";
import { claimForGuest } from "./stored-guest.ts";

const SECRET_BYTES = 16;
const OWNER_ONLY = 0o600;
const OWNER_ONLY_FOLDER = 0o700;

export interface RunFiles {
  readonly cluster: string;
  readonly secret: string;
  /** Holds the patterns of the user's secrets, if there are any. */
  readonly secretsFile: string;
  /** By process name: the file given to it with `--file`. */
  readonly processFiles: ReadonlyMap<string, string>;
  /** The first VM's files by host, in host order. */
  readonly disks: ReadonlyMap<string, string>;
  /** Store file by quorum service. */
  readonly stores: ReadonlyMap<string, string>;
}

/** What the file of a host or service is made from. */
export interface FileContext {
  readonly spec: ClusterSpec;
  /** Path of the guest's `.wasm`. */
  readonly guest: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly plan: AddressPlan;
  readonly files: Pick<RunFiles, "disks" | "stores" | "secretsFile">;
}

/** How a system configures its hosts and services. */
export interface NodeFiles {
  /** The nodes that have a disk. */
  readonly diskOwners: readonly string[];
  readonly fileOf: (name: string, base: FileBase, context: FileContext) => ProcessFile;
}

/**
 * Writes the secret and each process's configuration, readable only by their owner.
 * @throws HarnessError RUN_FOLDER if the folder is not writable
 */
export function writeRunFiles(
  { plan, platform, real }: RealBed,
  { diskOwners, fileOf }: NodeFiles,
  options: Pick<FileContext, "spec" | "guest" | "env">,
): RunFiles {
  const { dataDirOf, configDir: privateDir = real.privateDir } = platform;
  const { services, switches } = plan.topology;
  const diskOf = (name: string): string => join(dataDirOf(name), `${name}.disk`);
  const disks = new Map(diskOwners.map((name) => [name, diskOf(name)]));
  refuseOtherLevel(diskOwners, diskOf);
  for (const name of [...diskOwners, ...services]) makeFolder(dataDirOf(name));
  const stores = new Map(services.map((name) => [name, join(dataDirOf(name), `${name}.store`)]));
  for (const path of stores.values()) requireAccess(path);
  const secretFile = join(privateDir, "secret");
  const { cluster, secret } = identityOf(
    secretFile,
    [...disks.values()].flatMap((first) => plan.vms.map((vm) => diskFileOf(first, vm))),
  );
  refuseOtherDr([...disks.values()], options.spec.dr !== undefined);
  claimForGuest(diskOwners.map(dataDirOf), options.spec);
  const secretsFile = join(privateDir, "user-secrets");
  const context = { ...options, plan, files: { disks, stores, secretsFile } };
  const files = [...plan.control].map(([name, control]): readonly [string, ProcessFile] => {
    const logFile = platform.logFileOf(name);
    const base = { schema: 1, cluster, secretFile, control, logFile } as const;
    return [
      name,
      switches.includes(name) ? switchFile(name, base, context) : fileOf(name, base, context),
    ];
  });
  const processFiles = new Map(files.map(([name]) => [name, join(privateDir, `${name}.json`)]));
  try {
    mkdirSync(privateDir, { recursive: true, mode: OWNER_ONLY_FOLDER });
    writeFileSync(secretFile, secret, { mode: OWNER_ONLY });
    if (platform.projectSecrets !== undefined) relaySecrets(platform.projectSecrets);
    keepSecretsIn(secretsFile);
    for (const [name, content] of files) {
      const replace = (key: string, value: unknown): unknown =>
        key === "address" && typeof value === "string"
          ? (platform.addressFor?.(name, value) ?? value)
          : value;
      const text = `${JSON.stringify(content, replace, 2)}\n`;
      writeFileSync(join(privateDir, `${name}.json`), text, { mode: OWNER_ONLY });
    }
  } catch (cause: unknown) {
    throw new HarnessError("RUN_FOLDER", `cannot write into ${real.runDir}: ${messageOf(cause)}`, {
      hint: "Name a fresh, writable folder.",
      cause,
    });
  }
  return { cluster, secret, secretsFile, processFiles, disks, stores };
}

/** The first VM's file is `a.disk`. The others are beside it: `a.vm2.disk`. */
export function diskFileOf(first: string, vm: string = vmName(0)): string {
  return vm === vmName(0) ? first : first.replace(/disk$/, `${vm}.disk`);
}

/** A restarted cluster keeps the id on its disks, and a restarted harness keeps the secret. */
function identityOf(
  secretFile: string,
  disks: readonly string[],
): Pick<RunFiles, "cluster" | "secret"> {
  const stored = existsSync(secretFile) ? readFileSync(secretFile, "utf8") : "";
  const secret = stored === "" ? randomBytes(SECRET_BYTES).toString("hex") : stored;
  const fresh = `c-${createHash("sha256").update(secret).digest("hex").slice(0, 32)}`;
  return { cluster: storedClusterId(disks) ?? fresh, secret };
}

export type FileBase = Pick<HostFile, "schema" | "cluster" | "secretFile" | "control" | "logFile">;

function switchFile(name: string, base: FileBase, { plan, spec }: FileContext): SwitchFile {
  const guest = configuredGuestOf(spec);
  const otherPorts = guest.ports?.slice(1);
  const route = guestRouteOf(name, plan);
  const vms = plan.vms.map((vm) => {
    const client = plan.clients.get(`${name}/${vm}`);
    invariant(client !== undefined, "every VM has an address at every site");
    return { vm, client };
  });
  return {
    ...base,
    role: "switch",
    switch: name,
    site: plan.topology.switches.indexOf(name) + 1,
    trunk: trunkOf(name, plan),
    listen: listenOf(name, "lan", plan),
    vms,
    otherPorts,
    privateSocket: guest.privateSocketOf?.(name),
    guestRoute: route,
  };
}

/** Null where there is one site. */
function trunkOf(name: string, plan: AddressPlan): SwitchFile["trunk"] {
  const trunks = plan.links.filter(({ channel }) => channel === "trunk");
  const dialled = trunks.find(({ dialler }) => dialler === name);
  if (dialled !== undefined) return { peer: dialled.listener, listen: null, dial: dialled.listen };
  const accepted = trunks.find(({ listener }) => listener === name);
  return accepted === undefined
    ? null
    : { peer: accepted.dialler, listen: accepted.upstream, dial: null };
}

export function listenOf(name: string, channel: string, plan: AddressPlan): LinkPlan["upstream"] {
  const link = plan.links.find(
    (planned) => planned.listener === name && planned.channel === channel,
  );
  invariant(link !== undefined, "somebody dials every listener");
  return link.upstream;
}
