/** A client of QEMU's machine protocol, QMP: one JSON object a line, with replies in order. */
import { createInterface } from "node:readline";
import type { Duplex } from "node:stream";

/** What a VM's operating system has asked for. Under `-no-reboot`, QEMU exits for either. */
export type Shutdown = "rebooting" | "off";

const SHUTDOWNS: Readonly<Record<string, Shutdown>> = {
  "guest-reset": "rebooting",
  "guest-shutdown": "off",
};

/** QEMU reports no event before the handshake, so these also stop the guest until `cont`. */
export function monitorFlags(fd: number): readonly string[] {
  return ["-chardev", `socket,id=qmp,fd=${fd}`, "-qmp", "chardev:qmp", "-S"];
}

interface Message {
  readonly return?: Readonly<Record<string, unknown>>;
  readonly error?: { readonly desc: string };
  readonly event?: string;
  readonly data?: { readonly reason?: string };
  readonly timestamp?: { readonly seconds: number; readonly microseconds: number };
}

export class Monitor {
  /** When the guest's clock last stopped and resumed, in milliseconds since 1970. */
  stoppedAt = 0;
  resumedAt = 0;
  shutdown: Shutdown | undefined;
  readonly #socket: Duplex;
  readonly #onHalt: (how: string) => void;
  readonly #waiting: { readonly execute: string; readonly take: (reply: Message) => void }[] = [];

  /** @param onHalt QEMU has stopped the guest unasked, as after an error of KVM, and stays alive */
  constructor(socket: Duplex, onHalt: (how: string) => void) {
    this.#socket = socket;
    this.#onHalt = onHalt;
    socket.on("error", () => undefined);
    createInterface({ input: socket })
      .on("line", (line) => this.#take(line))
      .on("error", () => undefined);
  }

  /** Never settles if QEMU has ended or hangs. */
  call(execute: string, given: object = {}): Promise<Readonly<Record<string, unknown>>> {
    this.#socket.write(`${JSON.stringify({ execute, arguments: given })}\n`);
    return new Promise((resolve, reject) => {
      const take = (reply: Message): void => {
        if (reply.return !== undefined) resolve(reply.return);
        else reject(new Error(`QEMU refused ${execute}: ${reply.error?.desc}`));
      };
      this.#waiting.push({ execute, take });
    });
  }

  #take(line: string): void {
    let message: Message;
    try {
      message = JSON.parse(line) as Message;
    } catch {
      // A killed QEMU may leave half a line.
      return;
    }
    const { event, timestamp } = message;
    const at =
      timestamp === undefined ? 0 : timestamp.seconds * 1_000 + timestamp.microseconds / 1_000;
    if (event === "STOP") this.stoppedAt = at;
    if (event === "STOP" && this.#waiting[0]?.execute !== "stop") void this.#reportHalt();
    if (event === "RESUME") this.resumedAt = at;
    if (event === "SHUTDOWN") this.shutdown = SHUTDOWNS[message.data?.reason ?? ""];
    if ("return" in message || "error" in message) this.#waiting.shift()?.take(message);
  }

  /** QEMU also stops a guest on its way to an exit, and may then never reply. */
  async #reportHalt(): Promise<void> {
    const { status } = await this.call("query-status").catch(() => ({ status: "unknown" }));
    if (this.shutdown === undefined) this.#onHalt(`QEMU stopped the VM: ${String(status)}`);
  }
}
