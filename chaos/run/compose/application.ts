/**
 * Runs the user's application around a protected service, in an isolated copy of its compose file.
 * It lives in the caller's process, since the controller's container has no Docker.
 */
import { serviceOf } from "../../../harness/bed/compose/layout.ts";
import { CONTROLLER } from "../../../harness/bed/compose/run-file.ts";
import type { Container } from "../../../harness/bed/containers/engine/container.ts";
import { Containers } from "../../../harness/bed/containers/engine/containers.ts";
import { sampleOf } from "../../../harness/bed/containers/engine/saved-log.ts";
import { servicesIn } from "../../../harness/bed/containers/engine/services.ts";
import {
  notReady,
  type StartUp,
  untilHealthy,
} from "../../../harness/bed/containers/engine/start-up.ts";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { isErrorLine } from "../../../harness/check/logs/error-lines.ts";
import { behindPublished, type Stack } from "../../../harness/docker/file/stack.ts";
import type { RunProject } from "../../../harness/docker/project.ts";
import { nodesBefore, requireOrigin } from "../../../harness/guests/compose/project/application.ts";
import type { FieldsOf } from "../../../harness/record/events.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { Address } from "../../../harness/rig/connection.ts";
import type { Services } from "../../../harness/rig/services.ts";
import type { ServiceError, WorkerCalls } from "./protocol.ts";

const POLL_MS = 25;
/** Enough of a log to hold the cause of an exit. */
const LAST_LINES = 30;

export interface ApplicationSetup {
  /** The protected services. */
  readonly members: readonly string[];
  /** The text of the run's compose file. */
  readonly file: string;
  /** Where the requests go. */
  readonly origins: readonly Address[];
  readonly writeOrigin: Address | undefined;
  readonly startMs: number;
  readonly onProgress: (line: string) => void;
  readonly signal: AbortSignal | undefined;
}

type Worker = {
  readonly [Name in "accepts" | "reportExit" | "reportStart"]: (
    ...args: Parameters<WorkerCalls[Name]>
  ) => Promise<Awaited<ReturnType<WorkerCalls[Name]>>>;
};

export class Application implements StartUp {
  readonly project: RunProject<Stack>;
  readonly containers: Containers;
  readonly setup: ApplicationSetup;
  readonly services: Services;
  readonly #early: readonly Container[];
  #worker: Worker | null = null;
  #failure: Error | null = null;
  #reports: Promise<unknown> = Promise.resolve();

  constructor(project: RunProject<Stack>, setup: ApplicationSetup) {
    const stack = project.deployment;
    const ignore = (): void => undefined;
    this.project = project;
    this.setup = setup;
    this.containers = new Containers(
      project,
      {
        onExit: (exit) => this.#inTurn(() => this.#reportExit(exit)),
        onStart: (name, life) =>
          this.#inTurn(() => this.#worker?.reportStart({ process: processOf(name), life })),
        onLog: ignore,
        onBroken: (error) => {
          this.#failure = error;
        },
      },
      stack.nodes.filter(({ service }) => !setup.members.includes(service)),
    );
    this.services = servicesIn(this.containers, project, project.containerOf(CONTROLLER));
    this.#early = nodesBefore(stack, setup.members).map(({ name }) => this.containers.of(name));
  }

  /** The services that start once the guest serves. */
  get late(): readonly Container[] {
    return this.containers.all.filter((container) => !this.#early.includes(container));
  }

  /** The service that gets the writes. Undefined if it is a member. */
  get receiver(): string | undefined {
    const { writeOrigin, members } = this.setup;
    const [node] = writeOrigin ? requireOrigin(this.project.deployment, writeOrigin) : [];
    return node === undefined || members.includes(node.service) ? undefined : processOf(node.name);
  }

  /** A sample of the errors in the services' logs. */
  async readErrors(): Promise<readonly ServiceError[]> {
    const logs = this.containers.all.map(async ({ name, node }) => {
      const errors = (await this.containers.stampedLog(name)).filter((it) => isErrorLine(it.text));
      return sampleOf(errors).map((line) => ({ ...line, process: processOf(node.name) }));
    });
    return (await Promise.all(logs)).flat();
  }

  now(): Micros {
    return 1_000 * performance.now();
  }

  async waitFor(isMet: () => boolean, deadline: Micros): Promise<boolean> {
    for (; !isMet(); await pause(POLL_MS)) {
      this.#throwIfEnded();
      if (this.now() >= deadline) return false;
    }
    return true;
  }

  /** Creates the containers and volumes, and builds or pulls the images. */
  async create(cluster: readonly string[]): Promise<void> {
    const { all } = this.containers;
    await this.project.compose(this.setup.file, "up", "--no-start", ...cluster, ...namesOf(all));
    if (all.length > 0) await this.containers.follow();
  }

  /** Starts the services that the protected ones need. */
  startEarly(): Promise<void> {
    return this.#start(this.#early, this.#deadline());
  }

  /**
   * Starts the other services, and waits until the requests' ports are open.
   * @throws HarnessError PROCESS_EXITED, PROCESS_NOT_READY with the end of the service's log
   */
  async startRest(worker: Worker): Promise<void> {
    const deadline = this.#deadline();
    await this.#start(this.late, deadline);
    for (const origin of this.setup.origins) await this.#untilOpen(origin, worker, deadline);
    this.#worker = worker;
    // Only the worker knows of the faults, so it gets every exit.
    this.containers.hasFault = true;
    this.containers.begin();
  }

  #deadline(): Micros {
    return this.now() + 1_000 * this.setup.startMs;
  }

  #throwIfEnded(): void {
    this.setup.signal?.throwIfAborted();
    if (this.#failure !== null) throw this.#failure;
  }

  async #start(own: readonly Container[], deadline: Micros): Promise<void> {
    if (own.length === 0) return;
    this.setup.onProgress(`starting ${namesOf(own).join(", ")}`);
    const words = ["up", "-d", "--no-recreate", "--no-build", ...namesOf(own)];
    await untilHealthy(this, this.project.compose(this.setup.file, ...words), deadline, own);
  }

  async #untilOpen(origin: Address, worker: Worker, deadline: Micros): Promise<void> {
    const stack = this.project.deployment;
    const address = behindPublished(stack, origin);
    const [node] = requireOrigin(stack, origin);
    const container = this.containers.all.find((container) => container.node === node);
    // A member has been waited for.
    if (container === undefined) return;
    for (; !(await worker.accepts(address)); await pause(POLL_MS)) {
      this.#throwIfEnded();
      if (container.isFinished)
        throw await notReady(this, container, "exited with status 0, but requests go to it");
      const crashed = this.containers.all.find(
        ({ isRunning, isRestartDue, status }) => !isRunning && !isRestartDue && (status ?? 0) !== 0,
      );
      if (crashed !== undefined)
        throw await notReady(this, crashed, `exited with status ${crashed.status}`);
      if (this.now() < deadline) continue;
      const why = `did not listen on port ${address.port} within ${this.setup.startMs / 1_000} s`;
      throw await notReady(this, container, why, { isTimeout: true });
    }
  }

  /** An exit waits for its log, and the next start must not overtake it. */
  #inTurn(report: () => Promise<void> | undefined): void {
    this.#reports = this.#reports.then(report).catch(() => undefined);
  }

  async #reportExit(exit: FieldsOf<"exit">): Promise<void> {
    const log = await this.containers.stampedLog(this.containers.of(exit.process).name);
    const process = processOf(exit.process);
    const lines = log.slice(-LAST_LINES).map(({ text }) => text);
    await this.#worker?.reportExit({ ...exit, process }, lines);
  }
}

function namesOf(containers: readonly Container[]): readonly string[] {
  return containers.map(({ node }) => node.name);
}

/** A user's service may be named like a process of the cluster. */
function processOf(service: string): string {
  return serviceOf(service) === service ? service : `service-${service}`;
}
