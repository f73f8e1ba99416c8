/**
 * The file through which other commands find a cluster that `faultline up` keeps running:
 * `<folder>/clusters/<name>.json`. Only its owner can read it, because it holds the control port's
 * secret. It is a symlink into the run's private folder, which is removed even if the harness is
 * killed. The next command removes the dangling link.
 */

import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, join, relative } from "node:path";
import * as v from "valibot";
import { makeFolder } from "../../../../harness/record/make-folder.ts";
import { HarnessError, messageOf } from "../../../../harness/support/errors.ts";
import { parsedFile } from "../../../../harness/support/read-or-empty.ts";

const endpoint = v.object({ address: v.string(), port: v.number() });

const clusterFile = v.object({
  schema: v.literal(1),
  name: v.string(),
  /** The process that runs the cluster. */
  pid: v.pipe(v.number(), v.safeInteger(), v.minValue(1)),
  /** `pid` means nothing outside this PID namespace. */
  pidNamespace: v.optional(v.string()),
  /** Cluster number: it owns 127.n.0.0/16, or a block of ports. */
  number: v.number(),
  level: v.number(),
  proxy: v.string(),
  control: endpoint,
  secret: v.string(),
  /** Where clients reach the VM, by site. */
  clients: v.array(v.object({ site: v.string(), ...endpoint.entries })),
  /** Folder of the logs, disks and events. */
  runDir: v.string(),
  startedAt: v.string(),
});

export type ClusterFile = v.InferOutput<typeof clusterFile>;

const OWNER_ONLY = 0o600;
const NAME = /^[a-z0-9][a-z0-9-]{0,30}$/;
const SUFFIX = ".json";
/** The file in the run's private folder, to which the cluster's link points. */
const TARGET = "cluster.json";

/** @param out the output folder of all commands */
export function clusterFolder(out: string): string {
  return join(out, "clusters");
}

/** @throws HarnessError BAD_SCENARIO unless the name is safe as a file name */
export function checkName(name: string): void {
  if (NAME.test(name)) return;
  throw new HarnessError("BAD_SCENARIO", `"${name}" cannot be the name of a cluster`, {
    hint: "Use lower case letters, digits and -, at most 31.",
  });
}

/**
 * @param privateDir the run's private folder
 * @throws HarnessError CLUSTER_EXISTS if another live process has a cluster of this name;
 * RUN_FOLDER
 */
export function writeClusterFile(folder: string, privateDir: string, file: ClusterFile): void {
  const path = join(folder, `${file.name}${SUFFIX}`);
  refuseTaken(folder, file.name);
  const draft = `${path}.${file.pid}`;
  makeFolder(folder);
  try {
    mkdirSync(privateDir, { recursive: true, mode: 0o700 });
    const target = join(privateDir, TARGET);
    writeFileSync(
      target,
      `${JSON.stringify({ ...file, pidNamespace: ownNamespace() }, null, 2)}\n`,
      { mode: OWNER_ONLY },
    );
    // Relative, so that it also resolves where a container mounts the folder elsewhere.
    symlinkSync(relative(realpathSync(folder), realpathSync(target)), draft);
    renameSync(draft, path);
  } catch (cause: unknown) {
    throw new HarnessError("RUN_FOLDER", `cannot write ${path}: ${messageOf(cause)}`, {
      hint: "Name a writable folder with --out.",
      cause,
    });
  }
}

/** @throws HarnessError CLUSTER_EXISTS; RUN_FOLDER if a file of the user's has the cluster's name */
export function refuseTaken(folder: string, name: string): void {
  const path = join(folder, name + SUFFIX);
  if (isForeign(path)) {
    throw new HarnessError("RUN_FOLDER", `${path} exists, and is not a file of Faultline`, {
      hint: "Choose another --out, or another --cluster name.",
    });
  }
  const taken = readClusters(folder).find((cluster) => cluster.name === name);
  if (taken === undefined || taken.pid === process.pid) return;
  throw new HarnessError("CLUSTER_EXISTS", `a cluster named ${name} runs (process ${taken.pid})`, {
    hint: `Use another --cluster name, or stop it with \`faultline down --cluster ${name}\`. If it is gone, delete ${path}.`,
  });
}

export function removeClusterFile(folder: string, name: string): void {
  const path = join(folder, name + SUFFIX);
  if (!isForeign(path)) rmSync(path, { force: true });
}

const ownerSchema = v.object({ name: v.string(), pid: v.number() });

/** Under `--out .`, the folder may hold the user's files. Ours name a process, or link to a run. */
function isForeign(path: string): boolean {
  const stat = lstatSync(path, { throwIfNoEntry: false });
  if (stat === undefined || parsedFile(path, ownerSchema) !== null) return false;
  // The link of a run folder that was deleted.
  return !stat.isSymbolicLink() || existsSync(path) || basename(readlinkSync(path)) !== TARGET;
}

/** Clusters whose process may be alive. Removes the files of dead ones. */
export function readClusters(folder: string): readonly ClusterFile[] {
  return readLiving(folder, SUFFIX, clusterFile);
}

type Owner = Pick<ClusterFile, "pid" | "pidNamespace">;

/** The files with this suffix whose process may be alive. Removes those of dead ones. */
function readLiving<File extends Owner>(
  folder: string,
  suffix: string,
  schema: v.GenericSchema<unknown, File>,
): readonly File[] {
  let names: readonly string[];
  try {
    names = readdirSync(folder).filter((name) => name.endsWith(suffix));
  } catch {
    // No cluster was ever started here.
    return [];
  }
  return names.toSorted().flatMap((name) => {
    const path = join(folder, name);
    const file = parsedFile(path, schema);
    if (file !== null && mayBeAlive(file)) return [file];
    if (!isForeign(path)) rmSync(path, { force: true });
    return [];
  });
}

/**
 * Finds the cluster that a command addresses.
 * @param name null selects the only running cluster
 * @throws HarnessError NO_CLUSTER if none matches, or if several run and no name is given
 */
export function findCluster(folder: string, name: string | null): ClusterFile {
  const clusters = readClusters(folder);
  const found = name === null ? clusters : clusters.filter((cluster) => cluster.name === name);
  const [first, second] = found;
  if (first !== undefined && second === undefined) return first;
  const running = clusters.map((cluster) => cluster.name).join(", ");
  if (first !== undefined) {
    throw new HarnessError("NO_CLUSTER", `several clusters run: ${running}`, {
      hint: "Say which one you mean with --cluster <name>.",
    });
  }
  refuseStarting(folder, name);
  const what = name === null ? "no cluster runs" : `no cluster named ${name} runs`;
  const others = running === "" ? "" : `; there is ${running}`;
  throw new HarnessError("NO_CLUSTER", `${what}${others}`, {
    hint: 'Start one in another terminal: `faultline up`. It takes commands once it prints "is up".',
  });
}

const STARTING_SUFFIX = ".starting";
const startingFile = v.object({
  ...v.pick(clusterFile, ["name", "pid", "pidNamespace"]).entries,
  progress: v.string(),
});

/** Tells other commands what a cluster that takes no requests yet is doing. Null ends that. */
export function noteStarting(folder: string, name: string, progress: string | null): void {
  const path = join(folder, name + STARTING_SUFFIX);
  if (progress === null) {
    rmSync(path, { force: true });
    return;
  }
  makeFolder(folder);
  const file = { name, pid: process.pid, pidNamespace: ownNamespace(), progress };
  writeFileSync(`${path}.${file.pid}`, JSON.stringify(file));
  renameSync(`${path}.${file.pid}`, path);
}

function refuseStarting(folder: string, name: string | null): void {
  const notes = readLiving(folder, STARTING_SUFFIX, startingFile);
  const starting = notes.find((note) => name === null || note.name === name);
  if (starting === undefined) return;
  throw new HarnessError("NO_CLUSTER", `${starting.name} is starting: ${starting.progress}`, {
    hint: "Try again shortly. It takes commands once its VM serves.",
  });
}

function ownNamespace(): string | undefined {
  return process.platform === "linux" ? readlinkSync("/proc/self/ns/pid") : undefined;
}

function mayBeAlive({ pid, pidNamespace }: Owner): boolean {
  if (pidNamespace !== undefined && pidNamespace !== ownNamespace()) return true;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error: unknown) {
    return error instanceof Error && "code" in error && error.code === "EPERM";
  }
}
