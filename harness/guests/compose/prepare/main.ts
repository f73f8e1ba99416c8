/**
 * Runs once as root when a host's container starts (../README.md). It checks the members' settings,
 * and writes the plan from which each boot starts them, and the clients' login.
 */
import { chownSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { messageOf } from "../../../support/errors.ts";
import { LOGIN_FILE, MANIFEST_VARIABLE, memberVariableOf, PLAN } from "../manifest/layout.ts";
import type { Launch, Manifest } from "../manifest/manifest.ts";
import { loginOf } from "./login.ts";
import { type HostedMember, readAsMember, readMember, resolveIn } from "./member.ts";
import { planFilesOf } from "./plan-files.ts";
import { problemsOfProfile } from "./signals.ts";
import { problemsOfStart } from "./start-check.ts";

function checkedMember(launch: Launch): HostedMember {
  try {
    const member = readMember(launch);
    const problems = [
      ...problemsOfStart(member, member.invocation, (path) => resolveIn(member.root, path)),
      ...problemsOfProfile(member.profile),
    ];
    if (problems.length > 0) throw new Error(problems.join(". "));
    return member;
  } catch (cause: unknown) {
    throw new Error(`${launch.name} cannot start: ${messageOf(cause)}.`, { cause });
  }
}

function writeLogin(member: HostedMember): void {
  const login = loginOf(member.invocation, (path) => readAsMember(member, path));
  const partial = `${LOGIN_FILE}.${hostname()}`;
  const { uid, gid } = statSync(dirname(LOGIN_FILE));
  writeFileSync(partial, JSON.stringify(login), { mode: 0o600 });
  chownSync(partial, uid, gid);
  renameSync(partial, LOGIN_FILE);
}

function giveInputs({ mounts, identity }: HostedMember): void {
  for (const mount of mounts) {
    if (mount.kind !== "input" || mount.owner === undefined) continue;
    const { uid = identity.uid, gid = identity.gid } = mount.owner;
    chownSync(mount.input, Number(uid), Number(gid));
  }
}

function prepare(manifest: Manifest): void {
  const members = manifest.members.map(checkedMember);
  for (const member of members) giveInputs(member);
  // Both hosts must give the members the same names.
  const hosts = readFileSync("/etc/hosts", "utf8").replace(
    new RegExp(`^\\S+\\s${hostname()}\n`, "gm"),
    "",
  );
  const resolver = readFileSync("/etc/resolv.conf", "utf8");
  for (const [name, text] of planFilesOf({ ...manifest, members, hosts, resolver })) {
    const path = join(PLAN, name);
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(path, text);
  }
  for (const member of members) if (member.name === manifest.client) writeLogin(member);
}

function readManifest(): Manifest {
  const manifest = JSON.parse(process.env[MANIFEST_VARIABLE] ?? "") as Manifest;
  const members = [...manifest.members];
  for (;;) {
    const member = process.env[memberVariableOf(members.length)];
    if (member === undefined) return { ...manifest, members };
    members.push(JSON.parse(member) as Launch);
  }
}

try {
  prepare(readManifest());
} catch (error: unknown) {
  process.stderr.write(`${messageOf(error)}\n`);
  process.exitCode = 1;
}
