/**
 * Lets the harness, in the controller container, manage a node's process in another container as if
 * it were a local child. Each node's container runs an agent (`agent/main.ts`) that starts and
 * signals the process. `AgentClient` connects to one agent, and reconnects until it is closed.
 */
import { appendFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { PassThrough } from "node:stream";
import type { ProcessExit } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import type { Child } from "../process/child.ts";
import { readLines } from "../process/lines.ts";
import type { Launch } from "../process/supervisor.ts";
import { type FromAgent, HEARTBEAT_MS, type ToAgent } from "./agent-protocol.ts";
import { agentSocketOf, serviceOf } from "./layout.ts";

const RECONNECT_MS = 100;
/**
 * An agent that is connected but misses more heartbeats is in a paused container. They are counted
 * by a timer, because heartbeats lie unread while this process is busy, as in a long audit.
 */
const MISSED_HEARTBEATS_MAX = 4;
const CONTAINER_GONE = { kind: "exit", status: null, signal: "SIGKILL" } as const;

export class AgentClient {
  /** Called whenever the container has started. */
  onUp: () => void = () => undefined;
  readonly #name: string;
  readonly #path: string;
  readonly #timer: NodeJS.Timeout;
  #socket: Socket | null = null;
  /** Null while the container is down. */
  #missedHeartbeats: number | null = null;
  #isStopped = false;
  #isClosed = false;
  #child: AgentChild | null = null;

  constructor(name: string, socketPath: string = agentSocketOf(name)) {
    this.#name = name;
    this.#path = socketPath;
    this.#timer = setInterval(() => {
      if (this.#missedHeartbeats !== null) this.#missedHeartbeats += 1;
    }, HEARTBEAT_MS).unref();
    this.#connect();
  }

  isUp(): boolean {
    return this.#missedHeartbeats !== null;
  }

  isPaused(): boolean {
    return this.#isStopped || (this.#missedHeartbeats ?? 0) > MISSED_HEARTBEATS_MAX;
  }

  /** @throws HarnessError PROCESS_NOT_READY while the container is down */
  spawn(launch: Launch): Child {
    if (!this.isUp()) {
      const service = serviceOf(this.#name);
      throw new HarnessError("PROCESS_NOT_READY", `container ${service} is not running`, {
        hint: `Start it: docker compose up -d ${service}`,
      });
    }
    const send = (message: ToAgent): void => {
      this.#isStopped = false;
      this.#socket?.write(`${JSON.stringify(message)}\n`);
    };
    this.#child = new AgentChild(launch, send);
    send({ kind: "run", launch });
    return this.#child;
  }

  /** Stands for the process of a container that is down. */
  absent(): Child {
    const child = new AgentChild({ name: this.#name, stderrFile: "" }, () => undefined);
    child.take(CONTAINER_GONE);
    return child;
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
    this.#socket?.destroy();
  }

  #connect(): void {
    if (this.#isClosed) return;
    const socket = connect(this.#path);
    this.#socket = socket;
    const take = (line: string): void => this.#take(JSON.parse(line) as FromAgent);
    readLines(socket, take, () => socket.destroy());
    socket.once("close", () => {
      this.#missedHeartbeats = null;
      this.#child?.take(CONTAINER_GONE);
      setTimeout(() => this.#connect(), RECONNECT_MS).unref();
    });
  }

  #take(message: FromAgent): void {
    const wasUp = this.isUp();
    this.#missedHeartbeats = 0;
    if (message.kind === "heartbeat") this.#isStopped = message.isStopped;
    else this.#child?.take(message);
    if (!wasUp) this.onUp();
  }
}

/** One incarnation of a process that an agent runs, in another container or at another site. */
export class AgentChild implements Child {
  readonly name: string;
  /** The process has no PID in the controller's namespace. */
  readonly pid = Number.NaN;
  readonly stdin = new PassThrough();
  readonly stdout = new PassThrough();
  readonly stderrFile: string;
  readonly ended: Promise<ProcessExit>;
  readonly #send: (message: ToAgent) => void;
  #end: (exit: ProcessExit) => void = () => undefined;
  #exit: ProcessExit | null = null;
  #isExpected = false;

  constructor(launch: Pick<Launch, "name" | "stderrFile">, send: (message: ToAgent) => void) {
    this.name = launch.name;
    this.stderrFile = launch.stderrFile;
    this.#send = send;
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
  }

  take(message: FromAgent): void {
    if (this.#exit !== null) return;
    if (message.kind === "stdout") this.stdout.write(message.text);
    if (message.kind === "stderr") appendFileSync(this.stderrFile, message.text);
    if (message.kind !== "exit") return;
    const { status, signal } = message;
    this.#exit = { process: this.name, status, signal, expected: this.#isExpected };
    this.#end(this.#exit);
  }

  exit(): ProcessExit | null {
    return this.#exit;
  }

  expectEnd(): void {
    this.#isExpected = true;
  }

  kill(): void {
    this.expectEnd();
    this.signal("SIGKILL");
  }

  signal(signal: "SIGKILL" | "SIGSTOP" | "SIGCONT"): void {
    if (this.#exit === null) this.#send({ kind: "signal", signal });
  }
}
