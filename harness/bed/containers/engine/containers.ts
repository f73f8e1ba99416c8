/**
 * Tracks the state of a run's service containers from `docker events`, and kills, stops, crashes,
 * pauses and restarts them. Call `follow` before they start and `begin` once they are healthy.
 *
 * A holder is the sidecar container that owns a service's network namespace. If one exits, the run
 * cannot continue.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Outcome } from "../../../docker/command.ts";
import { PROJECT_LABEL } from "../../../docker/leftovers.ts";
import type { RunProject } from "../../../docker/project.ts";
import type { ProcessExit } from "../../../rig/rig.ts";
import { noProcess } from "../../../rig/targets.ts";
import { HarnessError } from "../../../support/errors.ts";
import { pause } from "../../process/deadline.ts";
import { Container, INSPECTED } from "./container.ts";
import { crashContainer } from "./crash.ts";
import { followLog } from "./logs.ts";
import { type StampedLine, sampleOf, stampedLinesOf } from "./saved-log.ts";

const SETTLE_MS = 30_000;
const CHECK_EVERY_MS = 500;
const CHECK_WITHIN_MS = 30_000;
const IDLE_WITHIN_MS = 3_000;
/** Time for a Docker command to take effect on a busy machine. */
const COMMAND_MS = 1_000;
const LOG_LINES = "20000";
/** The exit status after SIGKILL: 128 + 9. */
const KILLED = 137;
/** Longer than any grace period of a fault, which sends the SIGKILL itself. */
const STOP_WITHIN_S = "3600";

interface Observer {
  onExit(exit: ProcessExit & { readonly isCrash?: boolean }): void;
  onStart(name: string, life: number): void;
  /** Called when a run ends, for a sample of each log. */
  onLog(name: string, line: StampedLine): void;
  onBroken(error: HarnessError): void;
}

interface DockerEvent {
  readonly Action: string;
  readonly Actor: { readonly Attributes: { readonly name?: string; readonly exitCode?: string } };
}

export class Containers {
  readonly all: readonly Container[];
  readonly exits: ProcessExit[] = [];
  /** The nodes that crashed and were restarted by Docker, once for each crash. */
  readonly crashes: string[] = [];
  /** The nodes that stayed paused for seconds longer than planned. */
  readonly resumedLate: string[] = [];
  /** The nodes that were killed because they outlasted their grace period. */
  readonly stoppedLate: string[] = [];
  /** The nodes whose restart policy the harness had to imitate. */
  readonly imitated: string[] = [];
  hasFault = false;
  readonly #stops = new Map<Container, Promise<unknown>>();
  /** The start of this run's part of the logs, in seconds since 1970. */
  #logsSince = 0;
  readonly #project: RunProject;
  readonly #observer: Observer;
  #phase: "starting" | "running" | "closed" = "starting";

  constructor(project: RunProject, observer: Observer, nodes = project.deployment.nodes) {
    this.#project = project;
    this.#observer = observer;
    this.all = nodes.map((node) => new Container(node, project));
  }

  /** Call it once the containers exist, before they start. */
  async follow(): Promise<void> {
    const project = this.#project;
    const events = project.spawn([
      "docker",
      ...["events", "--since", "1", "--format", "{{json .}}", "--filter", "type=container"],
      ...["--filter", `label=${PROJECT_LABEL}=${project.name}`],
    ]);
    createInterface({ input: events.stdout })
      .on("line", (line) => this.#take(JSON.parse(line) as DockerEvent))
      .on("close", () => this.#break("the Docker engine stopped reporting events"));
    const names = this.all.map(({ name }) => name);
    const lines = (await project.docker("inspect", "--format", INSPECTED, ...names)).split("\n");
    for (const [index, container] of this.all.entries()) container.configure(lines[index] ?? "");
  }

  /** Ends the start-up. From now on, exits are recorded for the verdict. */
  begin(): void {
    this.#phase = "running";
    for (const container of this.all) void this.#verify(container);
  }

  of(node: string): Container {
    const found = this.all.find((container) => container.node.name === node);
    if (found !== undefined) return found;
    const known = this.all.map((container) => container.node.name);
    throw noProcess(node, known);
  }

  /** The nodes that have completed, although the compose file does not mark them as jobs. */
  get finished(): readonly string[] {
    return this.all.flatMap(({ node, isFinished }) => (isFinished && !node.isJob ? node.name : []));
  }

  isReady({ isFinished, isRunning, isPaused, check, health, node }: Container): boolean {
    if (isFinished || node.isJob) return isFinished;
    return isRunning && !isPaused && (check === null || health === "healthy");
  }

  /** After a fault, every service must pass its health check again. */
  doubt(): void {
    for (const container of this.all) {
      container.health = "unknown";
      container.doubtedAt = performance.now();
      container.crashesSinceFault = 0;
    }
  }

  async kill(nodes: readonly string[]): Promise<void> {
    const running = nodes.map((node) => this.of(node)).filter(({ isRunning }) => isRunning);
    this.stoppedLate.push(
      ...running.flatMap((container) => (this.#stops.has(container) ? container.node.name : [])),
    );
    for (const it of running) Object.assign(it, { isKilled: true, isLeftToDocker: false });
    await Promise.all(
      running.map((container) => this.#command("kill", container, () => !container.isRunning)),
    );
  }

  /** Sends the stop signal of the file or the image, and does not wait for the exit. */
  terminate(node: string): void {
    const container = this.of(node);
    if (!container.isRunning) return;
    Object.assign(container, { isKilled: true, isLeftToDocker: false });
    const stopping = this.#project.attempt(["docker", "stop", "-t", STOP_WITHIN_S, container.name]);
    const stopped = stopping.finally(() => this.#stops.delete(container));
    this.#stops.set(container, stopped);
    this.doubt();
  }

  /**
   * @param holder the name of any holder's container
   * @returns when the signal was sent by the engine's wall clock, in ms, or 0 if that is unknown
   */
  async crash(node: string, holder: string): Promise<number> {
    const container = this.of(node);
    if (!container.isRunning || !container.isRestarted) return this.kill([node]).then(() => 0);
    const count = (): number => this.exits.filter(({ process }) => process === node).length;
    const before = count();
    container.isKilled = true;
    const sentAt = await crashContainer(this.#project, container.name, holder);
    if (sentAt !== null) {
      const deadline = performance.now() + SETTLE_MS;
      while (count() === before && performance.now() < deadline) await pause(2);
      Object.assign(container, { isKilled: false, isLeftToDocker: true });
      this.doubt();
      return sentAt;
    }
    this.imitated.push(node);
    await this.kill([node]);
    await this.start(node);
    return 0;
  }

  async start(node: string): Promise<void> {
    const container = this.of(node);
    if (!container.isRunning) await this.#stops.get(container);
    const { lives, isRunning, isLeftToDocker } = container;
    if (!isRunning && !isLeftToDocker)
      await this.#command("start", container, () => container.lives > lives);
  }

  /**
   * Calls `freeze` in a gap between two commands in the container, if one comes soon. If a command
   * is frozen while it starts, Docker cannot resume the container until it has timed out.
   */
  async whenIdle<Value>(node: string, freeze: () => Promise<Value>): Promise<Value> {
    const container = this.of(node);
    container.isPausing = true;
    const isBusy = ({ idleSince, intervalMs, check, commands }: Container): boolean => {
      if (idleSince === null || commands > 0) return true;
      const dueInMs = idleSince + intervalMs - performance.now();
      return (
        check !== null && dueInMs > -COMMAND_MS && dueInMs < Math.min(COMMAND_MS, 0.8 * intervalMs)
      );
    };
    const deadline = performance.now() + IDLE_WITHIN_MS;
    while (isBusy(container) && performance.now() < deadline) await pause(2);
    return freeze().finally(() => {
      container.isPausing = false;
    });
  }

  async setPaused(node: string, isPaused: boolean): Promise<void> {
    const began = performance.now();
    const container = this.of(node);
    const isDone = (): boolean => container.isPaused === isPaused || !container.isRunning;
    if (!isDone()) await this.#command(isPaused ? "pause" : "unpause", container, isDone);
    if (!isPaused && performance.now() - began > IDLE_WITHIN_MS) this.resumedLate.push(node);
  }

  async succeeds(container: Container, command: readonly string[]): Promise<boolean> {
    while (container.isPausing) await pause(10);
    const line = ["docker", "exec", container.name, ...command] as const;
    container.commands += 1;
    try {
      return (await this.#project.attempt(line, { withinMs: CHECK_WITHIN_MS })).isOk;
    } finally {
      container.commands -= 1;
    }
  }

  /** It may hold secrets. */
  async logOf(name: string): Promise<string> {
    return (await this.#readLog(name)).all;
  }

  #readLog(name: string, ...flags: readonly string[]): Promise<Outcome> {
    const since = `--since=${this.#logsSince}`;
    const command = ["docker", "logs", "--tail", LOG_LINES, since, ...flags, name] as const;
    return this.#project.attempt(command, { withinMs: SETTLE_MS });
  }

  /** Writes each service's log to the run folder as it grows. */
  followLogs(runDir: string): void {
    const isOpen = (): boolean => this.#phase !== "closed";
    for (const container of this.all) {
      const file = join(runDir, `${container.node.name}.log`);
      followLog(this.#project, container, { file, isOpen }).catch(() => undefined);
    }
  }

  /** Stops following the containers, and writes the log of each that has run. */
  async close(runDir: string | null): Promise<void> {
    this.#phase = "closed";
    if (runDir !== null) await this.#saveLogs(runDir);
  }

  /** Writes the logs and forgets the findings of a run, but keeps following the containers. */
  async endRun(runDir: string): Promise<void> {
    const { exits, crashes, resumedLate, stoppedLate, imitated } = this;
    for (const list of [exits, crashes, resumedLate, stoppedLate, imitated]) list.length = 0;
    for (const container of this.all) container.isLeftToDocker = false;
    const endedAt = Date.now() / 1_000;
    await this.#saveLogs(runDir);
    this.#logsSince = endedAt;
  }

  /** This run's part of a container's log, with secrets hidden. */
  async stampedLog(name: string): Promise<readonly StampedLine[]> {
    // One stream may end inside a line, as after a prompt.
    const { stdout, stderr } = await this.#readLog(name, "--timestamps");
    return stampedLinesOf(`${stdout}\n${stderr}`, this.#project.deployment.redact);
  }

  async #saveLogs(runDir: string): Promise<void> {
    const save = async ({ node, name }: Container): Promise<void> => {
      const lines = await this.stampedLog(name);
      for (const line of sampleOf(lines)) this.#observer.onLog(node.name, line);
      writeFileSync(
        join(runDir, `${node.name}.log`),
        lines.map(({ text }) => `${text}\n`).join(""),
      );
    };
    await Promise.allSettled(this.all.filter(({ lives }) => lives > 0).map(save));
  }

  async #command(verb: string, { name }: Container, isDone: () => boolean): Promise<void> {
    this.hasFault = true;
    const within = { withinMs: CHECK_WITHIN_MS + SETTLE_MS };
    const { isOk, all } = await this.#project.attempt(["docker", verb, name], within);
    // The command also fails if the container has just exited by itself.
    const deadline = performance.now() + (isOk ? SETTLE_MS : CHECK_EVERY_MS);
    while (!isDone() && performance.now() < deadline) await pause(2);
    this.doubt();
    if (isDone()) return;
    const message = `docker ${verb} had no effect on ${name}${this.#project.excerpt(all)}`;
    throw new HarnessError("COMPOSE_FAILED", message, { hint: "Check the engine's log." });
  }

  /** Runs the health check while the container is not healthy. Docker's interval may be minutes. */
  async #verify(container: Container): Promise<void> {
    const { check } = container;
    for (; check !== null && this.#phase === "running"; await pause(CHECK_EVERY_MS)) {
      if (container.health === "healthy" || !container.isRunning || container.isPaused) continue;
      const began = performance.now();
      const isOk = await this.succeeds(container, check);
      if (isOk && began > container.doubtedAt) container.health = "healthy";
    }
  }

  #take({ Action: action, Actor: { Attributes: attributes } }: DockerEvent): void {
    const container = this.all.find(({ name }) => name === attributes.name);
    if (this.#phase === "closed") return;
    if (container === undefined) {
      const isHolder = attributes.name?.startsWith(this.#project.holderOf("")) === true;
      if (action === "die" && isHolder) this.#break(`the container ${attributes.name} ended`);
      return;
    }
    if (action === "die") this.#takeExit(container, Number(attributes.exitCode));
    if (action === "kill") container.signals += 1;
    if (action === "pause" || action === "unpause") container.isPaused = action === "pause";
    if (action.startsWith("exec_create")) container.idleSince = null;
    if (action === "exec_die" || action === "start") container.idleSince = performance.now();
    if (action === "health_status: healthy") container.health = "healthy";
    if (action === "health_status: unhealthy") container.health = "unhealthy";
    if (action !== "start") return;
    Object.assign(container, { isRunning: true, isFinished: false, isKilled: false });
    container.lives += 1;
    if (this.#phase !== "running") return;
    this.#observer.onStart(container.node.name, container.lives);
  }

  #takeExit(container: Container, status: number): void {
    const { isKilled, node } = container;
    const isFinished = status === 0 && !this.hasFault;
    Object.assign(container, { isRunning: false, isPaused: false, health: "unknown" });
    Object.assign(container, { status, isFinished });
    if (this.#phase !== "running" || isFinished) return;
    const isCrash = !isKilled && container.isRestartDue;
    if (isCrash) this.crashes.push(node.name);
    container.crashesSinceFault += Number(isCrash);
    const how = status === KILLED ? { status: null, signal: "SIGKILL" } : { status, signal: null };
    const isCovered = isCrash || (!isKilled && container.diskFaults > 0);
    const exit = { ...how, process: node.name, expected: isKilled || isCovered };
    this.exits.push(exit);
    this.#observer.onExit(isCovered ? { ...exit, isCrash: true } : exit);
  }

  #break(why: string): void {
    if (this.#phase === "closed") return;
    const hint = "Check the engine's log and its memory limit.";
    this.#observer.onBroken(new HarnessError("COMPOSE_FAILED", why, { hint }));
  }
}
