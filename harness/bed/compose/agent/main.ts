/**
 * The agent: the main process of a host, quorum or switch container (`faultline-agent <name>`). It
 * starts and signals the node's process on request from the controller, the container that runs the
 * harness. The controller therefore needs no Docker socket. The node keeps running while the
 * controller is disconnected.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { isStopped } from "../../process/is-stopped.ts";
import { readLines } from "../../process/lines.ts";
import type { Launch } from "../../process/supervisor.ts";
import { type FromAgent, HEARTBEAT_MS, type ToAgent } from "../agent-protocol.ts";
import { agentSocketOf, HEALTH_FILE } from "../layout.ts";

interface Running {
  readonly child: ChildProcess;
  readonly configuration: string;
  /** The process's output with its `ready` line, replayed to a controller that restarted. */
  stdout: string;
}

let controller: Socket | null = null;
let running: Running | null = null;
let turn = Promise.resolve();

function send(message: FromAgent): void {
  controller?.write(`${JSON.stringify(message)}\n`);
}

const isPaused = (): boolean => isStopped(running?.child.pid ?? 0);
const heartbeat = (): void => send({ kind: "heartbeat", isStopped: isPaused() });

async function run({ command, env }: Launch): Promise<void> {
  const configuration = `${command.join(" ")}\n${readFileSync(command.at(-1) ?? "", "utf8")}`;
  if (running?.configuration === configuration) {
    running.child.kill("SIGCONT");
    send({ kind: "stdout", text: running.stdout });
    return;
  }
  if (running !== null) {
    running.child.removeAllListeners("close").kill("SIGKILL");
    await once(running.child, "close");
  }
  const [file = "", ...args] = command;
  const child = spawn(file, args, {
    env: { ...env, ...process.env },
    stdio: ["pipe", "pipe", "pipe", process.stdout.fd],
  });
  const own = { child, configuration, stdout: "" };
  running = own;
  child.stdout?.setEncoding("utf8").on("data", (text: string) => {
    own.stdout += text;
    writeFileSync(HEALTH_FILE, "");
    send({ kind: "stdout", text });
  });
  child.stderr?.setEncoding("utf8").on("data", (text: string) => {
    process.stderr.write(text);
    send({ kind: "stderr", text });
  });
  child.once("close", (status, signal) => {
    running = null;
    send({ kind: "exit", status, signal });
    rmSync(HEALTH_FILE, { force: true });
  });
}

async function obey(message: ToAgent): Promise<void> {
  if (message.kind === "run") return run(message.launch);
  running?.child.kill(message.signal);
  while (message.signal === "SIGSTOP" && running !== null && !isPaused()) await sleep(1);
  heartbeat();
}

const path = agentSocketOf(process.argv[2] ?? "");
rmSync(path, { force: true });
createServer((socket) => {
  controller?.destroy();
  controller = socket;
  const take = (line: string): void => {
    turn = turn.then(() => obey(JSON.parse(line) as ToAgent));
  };
  readLines(socket, take, () => socket.destroy());
  heartbeat();
}).listen(path);
setInterval(heartbeat, HEARTBEAT_MS);
process.on("SIGTERM", () => process.exit(0));
