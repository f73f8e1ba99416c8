/**
 * Emulates three sites in Linux namespaces (sites/with-sites), for the tests and the benchmark of
 * `--ssh`. Commands run at site a, and log in to the machines ams1 and par1. The tests skip without
 * root or sshd, unless FAULTLINE_REQUIRE_TOOLS is set.
 */
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { findOnPath, findProxy } from "../../harness/bed/proxy/find-proxy.ts";
import { packageRoot } from "../../harness/support/package-paths.ts";
import { background, type Running } from "./command.ts";

export const SSH = "b=ops@ams1,third=ops@par1";
export const ADDRESSES = { a: "10.88.0.1", ams1: "10.88.0.2", par1: "10.88.0.3" } as const;
export type Machine = "ams1" | "par1";

const PROGRAMS = ["sshd", "ssh", "cc", "ip", "iptables-restore", "unshare", "nsenter"];

function whatIsMissing(): string | false {
  const missing = PROGRAMS.filter((name) => findOnPath(name, process.env["PATH"]) === null);
  if (process.getuid?.() !== 0) missing.unshift("root");
  if (missing.length === 0) return false;
  const why = `the sites in namespaces need ${missing.join(", ")}`;
  if (process.env["FAULTLINE_REQUIRE_TOOLS"] === "1") throw new Error(why);
  return why;
}

export const skipWithoutSites = whatIsMissing();

export class Sites {
  /** Holds `ssh_config`, `known_hosts` and the sites' home folders. */
  readonly folder: string;
  /** The working folder at site a. */
  readonly cwd = mkdtempSync(join(tmpdir(), "faultline-sites-"));
  readonly #end: () => Promise<unknown>;

  static async start(): Promise<Sites> {
    // Nothing can be downloaded from inside.
    await findProxy({ env: process.env });
    const script = join(packageRoot(), "suites/support/sites/with-sites");
    const bed = execa(script, ["sh", "-c", 'echo "$SITES" && cat'], {
      env: { NODE_OPTIONS: undefined },
    });
    const ended = bed.then(() => Promise.reject(new Error("the sites ended")));
    const [line] = (await Promise.race([once(bed.stdout, "data"), ended])) as [Buffer];
    return new Sites(String(line).trim(), () => {
      bed.stdin.end();
      return bed;
    });
  }

  private constructor(folder: string, end: () => Promise<unknown>) {
    this.folder = folder;
    this.#end = end;
  }

  /** Starts a program at site a. Signals reach the program itself. */
  start(...command: readonly string[]): Running {
    const pid = readFileSync(join(this.folder, "pid"), "utf8").trim();
    const path = `PATH=${join(this.folder, "bin")}:${process.env["PATH"]}`;
    return background("nsenter", ["--net", "--target", pid, "env", path, ...command], this.cwd);
  }

  /** The output of a program at site a, which must succeed. */
  async output(...command: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.start(...command).ended;
    if (exitCode !== 0) throw new Error(`${command.join(" ")}: ${stderr}`);
    return stdout;
  }

  /** Drops the packets between site a and a machine, or those to one port. Returns the heal. */
  async cut(machine: Machine, port?: number): Promise<() => Promise<void>> {
    const only = port === undefined ? [] : ["-p", "tcp", "--dport", String(port)];
    const rules = [
      ["OUTPUT", "-d", ADDRESSES[machine], ...only, "-j", "DROP"],
      ["INPUT", "-s", ADDRESSES[machine], ...only, "-j", "DROP"],
    ];
    const apply = async (action: string): Promise<void> => {
      for (const rule of rules) await this.output("iptables", action, ...rule);
    };
    await apply("-I");
    return () => apply("-D");
  }

  homeOf(machine: Machine): string {
    return join(this.folder, machine, "ops");
  }

  /** The run folders and the processes of Faultline at a machine, seen from outside. */
  leftAt(machine: Machine): readonly string[] {
    const folders = readdirSync(this.homeOf(machine)).filter((name) =>
      name.startsWith("faultline"),
    );
    const processes = readdirSync("/proc").flatMap((pid) => {
      try {
        const command = readFileSync(`/proc/${pid}/cmdline`, "utf8");
        const isThere = readFileSync(`/proc/${pid}/mountinfo`, "utf8").includes(
          `${this.folder.split("/").at(-1)}/${machine} /home `,
        );
        return isThere && /faultline|^\/bin\/sh/.test(command) ? [command.slice(0, 80)] : [];
      } catch {
        // Not a process, or one that has just ended.
        return [];
      }
    });
    return [...folders, ...processes];
  }

  async stop(): Promise<void> {
    await this.#end();
    rmSync(this.cwd, { recursive: true, force: true });
  }
}
