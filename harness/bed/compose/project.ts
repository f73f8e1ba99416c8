/**
 * Builds, starts and removes a throwaway Compose project from Faultline's own docker-compose.yml.
 * It runs on the user's machine, outside Docker, for `--bed compose`.
 */
import { spawn } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { execa } from "execa";
import type { ClientAddress } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { packageRoot } from "../../support/package-paths.ts";
import { askEngine } from "./engine.ts";
import { serviceOf } from "./layout.ts";

type Env = Readonly<Record<string, string | undefined>>;
type CommandLine = readonly [string, ...string[]];

export interface ProjectContext {
  readonly env: Env;
  readonly onProgress: (line: string) => void;
  readonly signal?: AbortSignal | undefined;
}

/** A compose file in place of the shipped one. */
export interface GeneratedFile {
  readonly text: string;
  /** Where its relative paths start, and where `.env` is. */
  readonly folder: string;
  /** The port on which its switches accept clients. */
  readonly clientPort: number;
}

const CLIENT_PORT = 6_379;
const PROBE_WITHIN_MS = 20_000;
const PROGRESS_EVERY_MS = 15_000;
/**
 * When stdin closes, runs a command and removes the generated file, if there is one. A killed
 * harness therefore leaves no containers either.
 */
const GUARD = `process.stdin.resume().on("close", () => {
  const [generated, file, ...args] = process.argv.slice(1);
  const { status } = require("node:child_process").spawnSync(file, args);
  if (generated !== "") require("node:fs").rmSync(generated, { force: true });
  process.exit(status ?? 1);
});`;

/** Each image is built once per process; Docker's cache makes later builds quick. */
const built = new Set<"shipped" | "generated">();

/** @throws HarnessError NO_DOCKER */
export async function findCompose(env: Env): Promise<CommandLine> {
  const works = async (...[file, ...args]: CommandLine): Promise<boolean> => {
    const options = { env, extendEnv: false, reject: false, timeout: PROBE_WITHIN_MS };
    return !(await execa(file, args, options)).failed;
  };
  const { failure } = await askEngine(env, "Or use --bed local or --bed sim.");
  if (failure !== null) throw failure;
  if (await works("docker", "compose", "version")) return ["docker", "compose"];
  if (await works("docker-compose", "version")) return ["docker-compose"];
  throw new HarnessError("NO_DOCKER", "Docker Compose is not installed", {
    hint: "Install Compose 2 or newer, or use --bed local or --bed sim.",
  });
}

export class Project {
  readonly name = `faultline-${randomBytes(5).toString("hex")}`;
  readonly command: CommandLine;
  readonly env: Env;
  readonly #context: ProjectContext;
  readonly #generated: GeneratedFile | undefined;
  readonly #remove: () => Promise<unknown[]>;

  /** The caller must `remove` it. */
  constructor(compose: CommandLine, context: ProjectContext, generated?: GeneratedFile) {
    const root = packageRoot();
    const tag = createHash("sha256").update(root).digest("hex").slice(0, 12);
    const temporary = generated === undefined ? "" : join(tmpdir(), `${this.name}.yml`);
    if (generated !== undefined)
      writeFileSync(temporary, generated.text, { flag: "wx", mode: 0o600 });
    const files =
      generated === undefined
        ? ["-f", join(root, "docker-compose.yml")]
        : ["-f", temporary, "--project-directory", generated.folder];
    this.command = [...compose, "-p", this.name, ...files];
    this.#generated = generated;
    this.#context = context;
    // Port 0 lets Docker choose, so that parallel projects do not collide.
    this.env = {
      ...context.env,
      NODE_OPTIONS: undefined,
      FAULTLINE_PORT: "0",
      FAULTLINE_PORT_B: "0",
      FAULTLINE_CONSOLE_PORT: "0",
      FAULTLINE_IMAGE: `localhost/faultline:${tag}`,
    };
    const down = [...this.command, "--profile=*", "down", "-v", "--remove-orphans", "-t", "0"];
    const guard = spawn(process.execPath, ["-e", GUARD, temporary, ...down], {
      env: this.env,
      stdio: ["pipe", "ignore", "ignore"],
      detached: true,
      windowsHide: true,
    });
    const removed = once(guard, "exit");
    this.#remove = () => {
      guard.stdin.end();
      return removed;
    };
  }

  /**
   * Runs a Compose command and returns its output.
   *
   * @throws HarnessError COMPOSE_FAILED
   */
  async compose(...words: readonly string[]): Promise<string> {
    const [file, ...args] = this.command;
    const { signal } = this.#context;
    const stopProgress = this.reportWait(`docker compose ${words[0]}`);
    const { failed, stdout, all } = await execa(file, [...args, ...words], {
      env: this.env,
      extendEnv: false,
      stdin: "ignore",
      all: true,
      reject: false,
      ...(signal === undefined ? {} : { cancelSignal: signal }),
    }).finally(stopProgress);
    if (!failed) return stdout;
    const why = stripVTControlCharacters(all).trim().split("\n").slice(-4).join("\n");
    throw new HarnessError("COMPOSE_FAILED", `docker compose ${words[0]} failed:\n${why}`, {
      hint: `Run docker compose up in ${packageRoot()} to see its whole output.`,
    });
  }

  /** Reports a long wait at intervals, until the returned function is called. */
  reportWait(what: string): () => void {
    const began = performance.now();
    const timer = setInterval(() => {
      const seconds = Math.round((performance.now() - began) / 1_000);
      this.#context.onProgress(`still waiting for ${what} after ${seconds} s`);
    }, PROGRESS_EVERY_MS).unref();
    return () => clearInterval(timer);
  }

  async build(): Promise<void> {
    const image = this.#generated === undefined ? "shipped" : "generated";
    if (built.has(image)) return;
    this.#context.onProgress("building the image (a minute or two the first time)");
    await this.compose("build", "controller");
    built.add(image);
  }

  /** Where a switch's client port is published. */
  async clientAddress(site: string): Promise<ClientAddress> {
    const inner = String(this.#generated?.clientPort ?? CLIENT_PORT);
    const [address = "", port] = (await this.compose("port", serviceOf(site), inner)).split(":");
    return { site, address, port: Number(port) };
  }

  /**
   * Removes containers, networks and volumes. Idempotent.
   *
   * @throws HarnessError LEFTOVERS if a container remains
   */
  async remove(): Promise<void> {
    if ((await this.#remove())[0] === 0) return;
    const hint = `Run docker compose -p ${this.name} down -v.`;
    if ((await this.compose("--profile=*", "ps", "-aq").catch(() => null)) !== "") {
      const message = `Compose project ${this.name} could not be removed`;
      throw new HarnessError("LEFTOVERS", message, { hint });
    }
    // An engine can miscount a network's endpoints, and then keeps the network until it restarts.
    this.#context.onProgress(`Docker kept a network or volume of ${this.name}. ${hint}`);
  }
}
