/**
 * Starts Node at a site of `--ssh`, to run the agent: the harness's program there. Site a is this
 * machine and needs no login. The others are reached through the system's `ssh`. The remote command
 * is a fixed loader that reads the agent's code from stdin, so nothing is installed, and no text of
 * the user reaches a shell except the validated path of Node (sites.ts).
 */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { execa } from "execa";
import { findOnPath } from "../proxy/find-proxy.ts";
import { LEASE_MS } from "./protocol.ts";
import { type Site, siteError } from "./sites.ts";

type Env = Readonly<Record<string, string | undefined>>;

/** Begins the loader's first line. A login script may print other lines before it. */
export const PLATFORM_LINE = "faultline-site ";
/** Ends the agent's code on stdin. */
export const END_OF_CODE = "\0";

/**
 * Prints the platform, then runs the code that follows. It must parse on a Node that is too old,
 * and stand in single quotes for any login shell: no quote, backslash, newline or exclamation mark.
 */
const LOADER = [
  "var parts = [];",
  `var lease = setTimeout(process.exit, ${LEASE_MS});`,
  "console.log();",
  `console.log("${PLATFORM_LINE}" + [process.platform, process.arch, process.versions.node].join(" "));`,
  'process.stdin.on("end", function () { process.exit(); });',
  'process.stdin.on("data", function take(part) {',
  "parts.push(part); lease.refresh();",
  "if (part[part.length - 1] > 0) return;",
  'clearTimeout(lease); process.stdin.removeListener("data", take);',
  "var code = Buffer.concat(parts.splice(0)).toString().slice(0, -1);",
  'require("vm").runInThisContext(code, "faultline-agent")(require, "file:///"); });',
].join(" ");

/** None of these concerns keys, host checks or jump hosts, which stay as the user set them. */
const SSH_OPTIONS = [
  "BatchMode=yes",
  "ConnectTimeout=10",
  // Ends `ssh` if the link breaks after the controller has died.
  "ServerAliveInterval=2",
  "ServerAliveCountMax=5",
  // An open master connection is used, but none is left behind.
  "ControlMaster=no",
  "ClearAllForwardings=yes",
  "ForwardAgent=no",
  "ForwardX11=no",
  "RemoteCommand=none",
  "RequestTTY=no",
  "LogLevel=ERROR",
];
/** `ssh -G` connects nowhere, but may run the commands of `Match exec`. */
const SETTINGS_WITHIN_MS = 5_000;

export interface Login {
  readonly child: ChildProcessWithoutNullStreams;
  /** The host name that the user's SSH settings give the site. Null for site a. */
  readonly hostName: string | null;
  /** The user's settings turn the host check off, and this login turns it on. */
  readonly forcesHostCheck?: boolean;
}

/** @throws HarnessError SITE_FAILED */
export async function logIn(site: Site, env: Env): Promise<Login> {
  const { destination } = site;
  if (destination === null)
    return { child: start([process.execPath, "-e", LOADER], env), hostName: null };
  const ssh = findOnPath("ssh", env["PATH"]);
  if (ssh === null) throw siteError(site, "there is no ssh on PATH", "Install OpenSSH's client.");
  const shown = await execa(ssh, ["-G", "--", destination], {
    env,
    extendEnv: false,
    reject: false,
    stdin: "ignore",
    timeout: SETTINGS_WITHIN_MS,
  });
  if (shown.failed)
    throw siteError(site, `ssh -G failed: ${shown.stderr}`, "Correct your SSH settings.");
  const setting = (name: string): string =>
    new RegExp(`^${name} (.*)$`, "m").exec(shown.stdout)?.[1] ?? "";
  // The run's key travels over this login, so a host check that is off is turned on.
  const isUnchecked = ["false", "no", "off"].includes(setting("stricthostkeychecking"));
  const options = [...SSH_OPTIONS, ...(isUnchecked ? ["StrictHostKeyChecking=yes"] : [])];
  const remote = `exec ${site.node} -e '${LOADER}'`;
  const command = [ssh, ...options.flatMap((option) => ["-o", option]), "--", destination, remote];
  return {
    child: start(command, env),
    hostName: setting("hostname"),
    forcesHostCheck: isUnchecked,
  };
}

/** In a session of its own, so that Ctrl-C reaches only the harness, which then cleans up. */
function start(command: readonly string[], env: Env): ChildProcessWithoutNullStreams {
  return spawn("/usr/bin/env", ["-u", "NODE_OPTIONS", ...command], { env, detached: true });
}
