/**
 * The connection from the harness (the controller) to its agent, the program that acts for it at
 * one site of `--ssh`. `SiteSession.open` logs in, checks the platform and starts the agent. Every
 * error of a session names its site.
 */
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { HarnessError, messageOf } from "../../support/errors.ts";
import { builtFile } from "../../support/package-paths.ts";
import { connectRpc } from "../compose/rpc.ts";
import { within } from "../process/deadline.ts";
import { END_OF_CODE, type Login, logIn, PLATFORM_LINE } from "./login.ts";
import { type Agent, type Controller, LEASE_MS } from "./protocol.ts";
import { labelOf, type Site, siteError } from "./sites.ts";

const HEARTBEAT_MS = 1_000;
/** Allows for a jump host, and still reports a silent host within 30 s. */
const LOGIN_WITHIN_MS = 20_000;
const NODE_MIN = { major: 20, minor: 20 } as const;
/** The exit status of a shell that cannot find, or cannot run, a command. */
const NOT_RUNNABLE = [126, 127];
const STDERR_CHARACTERS_MAX = 2_000;

export interface Platform {
  readonly os: string;
  readonly cpu: string;
  readonly nodeVersion: string;
}

export interface SessionOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Aborts the login. */
  readonly signal?: AbortSignal | undefined;
}

type Call = (...args: readonly unknown[]) => Promise<unknown>;

export class SiteSession {
  readonly site: Site;
  readonly hostName: string | null;
  platform: Platform = { os: "", cpu: "", nodeVersion: "" };
  onReport: Controller["report"] = () => undefined;
  /** Called when the site cannot continue. */
  onFailure: (error: HarnessError) => void = () => undefined;
  /** Resolves when the login has ended, to whether the agent exited as asked. */
  readonly ended: Promise<boolean>;
  readonly #child: Login["child"];
  readonly #forcesHostCheck: boolean;
  /** Rejects with the reason once the session is over. */
  readonly #over: Promise<never>;
  #end: (error: HarnessError) => void = () => undefined;
  #agent: Readonly<Record<string, Call>> = {};
  #stderr = "";
  #stage: "login" | "running" | "closing" = "login";

  /** @throws HarnessError SITE_FAILED, after ending the login */
  static async open(site: Site, { env, signal }: SessionOptions): Promise<SiteSession> {
    const code = readFileSync(builtFile("bin/agent.script"));
    const session = new SiteSession(site, await logIn(site, env));
    const abort = (): void => session.#lose("the login was interrupted", "Run it again.");
    signal?.addEventListener("abort", abort);
    try {
      signal?.throwIfAborted();
      await session.#start(code);
      return session;
    } catch (error: unknown) {
      session.#kill();
      throw error;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  private constructor(site: Site, { child, hostName, forcesHostCheck = false }: Login) {
    this.site = site;
    this.hostName = hostName;
    this.#child = child;
    this.#forcesHostCheck = forcesHostCheck;
    this.#over = new Promise((_resolve, reject) => {
      this.#end = reject;
    });
    this.#over.catch(() => undefined);
    child.stdin.on("error", () => undefined);
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#stderr = (this.#stderr + text).slice(-STDERR_CHARACTERS_MAX);
    });
    this.ended = new Promise((resolve) => {
      child.once("error", (error) => this.#lose(error.message, "Check that ssh can be run."));
      child.once("close", (status) => {
        this.#takeExit(status);
        resolve(status === 0);
      });
    });
  }

  /** @throws HarnessError, with the site's name */
  async call<Name extends keyof Agent>(
    name: Name,
    ...args: Parameters<Agent[Name]>
  ): Promise<Awaited<ReturnType<Agent[Name]>>> {
    const reply = this.#agent[name]?.(...args).catch((cause: unknown) => {
      if (!(cause instanceof HarnessError))
        throw siteError(this.site, messageOf(cause), "Check the site with faultline doctor --ssh.");
      const message = `${labelOf(this.site)}: ${cause.message}`;
      throw new HarnessError(cause.code, message, { hint: cause.hint });
    });
    return (await Promise.race([reply, this.#over])) as Awaited<ReturnType<Agent[Name]>>;
  }

  /** Asks the agent to remove everything and exit. False if it did not confirm that. */
  close(): Promise<boolean> {
    this.#stage = "closing";
    this.#child.stdin.end();
    return this.ended;
  }

  async #start(code: Buffer): Promise<void> {
    const { stdin, stdout } = this.#child;
    const late = (): Error =>
      siteError(this.site, `no login within ${LOGIN_WITHIN_MS / 1_000} s`, this.#loginHint());
    const platform = Promise.race([readPlatform(this.#child), this.#over]);
    this.platform = await within(platform, LOGIN_WITHIN_MS, late);
    requirePlatform(this.site, this.platform);
    this.#stage = "running";
    const lease = setTimeout(() => {
      const hint = "Check the link. The site removes the run's processes and folder by itself.";
      this.#lose(`no reply for ${LEASE_MS / 1_000} s`, hint);
    }, LEASE_MS);
    void this.ended.then(() => clearTimeout(lease));
    const started = new Promise<void>((resolve) => {
      const controller: Controller = {
        started: resolve,
        report: (id, message) => this.onReport(id, message),
        failed: (why) =>
          this.onFailure(siteError(this.site, why, "Read its logs in the run folder.")),
      };
      this.#agent = connectRpc<Record<string, Call>, Controller>(controller, stdout, stdin);
    });
    stdout.on("data", () => lease.refresh()).resume();
    stdin.write(code);
    stdin.write(END_OF_CODE);
    await Promise.race([started, this.#over]);
    const heartbeat = setInterval(() => void this.#agent["clock"]?.(), HEARTBEAT_MS);
    void this.ended.then(() => clearInterval(heartbeat));
  }

  #takeExit(status: number | null): void {
    const lines = this.#stderr.trim().split(/\s*\n\s*/);
    const output = lines.slice(-2).join(" ") || `exit status ${status}`;
    if (this.#stage !== "login") {
      this.#lose(`the agent ended: ${output}`, "Check the link, and the site's memory.");
    } else if (NOT_RUNNABLE.includes(status ?? 0)) {
      this.#lose(`cannot run Node: ${output}`, nodeHint(this.site));
    } else this.#lose(`cannot log in: ${output}`, this.#loginHint());
  }

  #loginHint(): string {
    if (this.#forcesHostCheck) {
      return `Your SSH settings turn the host check off, but Faultline turns it on, since the login carries the run's key. Make "ssh -o StrictHostKeyChecking=yes ${this.site.destination} true" work: the host's key must be in a UserKnownHostsFile other than /dev/null.`;
    }
    return `Make "ssh ${this.site.destination} true" work without a prompt: check the name, your key and the host's key.`;
  }

  #lose(why: string, hint: string): void {
    const error = siteError(this.site, why, hint);
    this.#end(error);
    if (this.#stage === "running") this.onFailure(error);
    this.#stage = "closing";
    this.#kill();
  }

  /** SIGTERM lets the agent of site a clean up. The group includes the `ssh` of a jump host. */
  #kill(): void {
    const { pid, exitCode, signalCode, stdin, stdout, stderr } = this.#child;
    if (pid !== undefined && exitCode === null && signalCode === null)
      process.kill(-pid, "SIGTERM");
    // A master connection of the user's may hold these open.
    for (const stream of [stdin, stdout, stderr]) stream.destroy();
  }
}

function readPlatform({ stdout }: Login["child"]): Promise<Platform> {
  return new Promise((resolve) => {
    const lines = createInterface({ input: stdout });
    lines.on("line", (line) => {
      if (!line.startsWith(PLATFORM_LINE)) return;
      const [os = "", cpu = "", nodeVersion = ""] = line.slice(PLATFORM_LINE.length).split(" ");
      lines.close();
      resolve({ os, cpu, nodeVersion });
    });
  });
}

function requirePlatform(site: Site, { os, nodeVersion }: Platform): void {
  if (os !== "linux") throw siteError(site, `it runs ${os}, not Linux`, "Use a Linux machine.");
  const [major = 0, minor = 0] = nodeVersion.split(".").map(Number);
  if (major > NODE_MIN.major || (major === NODE_MIN.major && minor >= NODE_MIN.minor)) return;
  throw siteError(site, `Node ${nodeVersion} is too old`, nodeHint(site));
}

function nodeHint({ name }: Site): string {
  return `Add ${name}.node=<path> to --ssh, for Node ${NODE_MIN.major}.${NODE_MIN.minor} or newer. A login without a terminal may skip nvm: log in and run "node -p process.execPath" for the path. If there is no such Node, unpack one there.`;
}
