/**
 * The control channel (node/wire/control.ts). Streams events to every attached harness and serves
 * its requests.
 */
import type { HardwareFaults } from "../core/faults/hardware.ts";
import type { OperatorCommand } from "../core/pair/contract/contract.ts";
import type { Endpoint } from "../ports/process-file.ts";
import {
  type Check,
  count,
  flag,
  isRecord,
  name,
  oneOf,
  orAbsent,
  shape,
  variants,
} from "../wire/checks.ts";
import type { ControlDone, ControlRequest } from "../wire/control.ts";
import { hardwareFaults } from "../wire/hardware.ts";
import { level } from "../wire/identity.ts";
import { type Parsed, refuse } from "../wire/parsed.ts";
import { type HandshakeServer, listenWithHandshake, type Self } from "./handshake-server.ts";
import type { Link } from "./link.ts";
import type { Fields, Reporter } from "./reporter.ts";

const REQUEST_BYTES_MAX = 4_096;

export interface ControlHandlers {
  /** Calls `done` once nothing of this process is in flight. */
  quiesce(done: (fields: Fields) => void): void;
  /** Undoes `quiesce`. */
  release(): void;
  /** Returns false if this process accepts no operator commands. */
  operate(command: OperatorCommand, vm?: string): boolean;
  /** Flips a bit in the machine's memory. Returns false if there is no machine. */
  flip(at: number, vm?: string): boolean;
  /** Calls `done` once the machine's thread is paused, or with false if there is no machine. */
  pauseMachine(done: (isPaused: boolean) => void, vm?: string): void;
  resumeMachine(vm?: string): void;
  /** Returns false if there is no machine. */
  crashMachine(vm?: string): boolean;
  setHardware(faults: HardwareFaults): void;
  swapDisk(): void;
  status(vm?: string): Fields;
  /** Calls `done`, then exits cleanly. */
  stop(done: (fields: Fields) => void): void;
}

export interface ControlOptions {
  readonly endpoint: Endpoint;
  readonly self: Self;
  readonly reporter: Reporter;
  readonly handlers: ControlHandlers;
}

type Op = OperatorCommand["op"];

const COMMANDS: { readonly [Name in Op]: Check<Extract<OperatorCommand, { op: Name }>> } = {
  resolve: shape({ op: oneOf("resolve"), keep: name, damaged: flag }),
  "force-boot": shape({ op: oneOf("force-boot"), damaged: flag, wallMs: count }),
  "switch-over": shape({ op: oneOf("switch-over") }),
  migrate: shape({ op: oneOf("migrate") }),
  level: shape({ op: oneOf("level"), level }),
  protect: shape({ op: oneOf("protect"), level }),
  unprotect: shape({ op: oneOf("unprotect") }),
  drain: shape({ op: oneOf("drain") }),
  "dr-failover": shape({ op: oneOf("dr-failover"), force: flag }),
  "dr-failback": shape({ op: oneOf("dr-failback"), force: flag }),
  undrain: shape({ op: oneOf("undrain") }),
};

const command: Check<OperatorCommand> = (value) => {
  if (!isRecord(value) || !Object.hasOwn(COMMANDS, String(value["op"]))) return "op";
  return COMMANDS[value["op"] as Op](value);
};

const vm = orAbsent(name);

const request = variants<ControlRequest>({
  quiesce: { id: count },
  release: { id: count },
  operator: { id: count, command, vm },
  flip: { id: count, at: count, vm },
  "pause-machine": { id: count, vm },
  "resume-machine": { id: count, vm },
  "crash-machine": { id: count, vm },
  hardware: { id: count, faults: hardwareFaults },
  "swap-disk": { id: count },
  status: { id: count, vm },
  stop: { id: count },
});

/** @throws EndProcess addressTaken when the address cannot be bound */
export function serveControl({
  endpoint,
  self,
  reporter,
  handlers,
}: ControlOptions): Promise<HandshakeServer> {
  const answer = (link: Link, id: number, fields: Fields): void => {
    const done: ControlDone = { kind: "done", id, fields };
    link.send(JSON.stringify(done));
  };
  const take = (link: Link, data: Uint8Array): void => {
    const parsed = parseRequest(data);
    if (!parsed.ok) {
      reporter.mark(`control ${parsed.why}`);
      link.close();
      return;
    }
    handle(parsed.value, handlers, (fields) => answer(link, parsed.value.id, fields));
  };
  return listenWithHandshake({
    endpoint,
    self,
    kind: "text",
    frameBytesMax: REQUEST_BYTES_MAX,
    admit: ({ role }) => (role === "harness" ? { ok: true, value: null } : refuse("wrong role")),
    greeted(_hello, createOn) {
      const follow = (event: object): void => link.send(JSON.stringify(event));
      const link = createOn({
        message: (data) => take(link, data),
        closed: () => reporter.unfollow(follow),
      });
      reporter.follow(follow);
    },
    refused: (why) => reporter.mark(`control refused: ${why}`),
  });
}

function handle(
  asked: ControlRequest,
  handlers: ControlHandlers,
  answer: (fields: Fields) => void,
): void {
  const { kind } = asked;
  switch (kind) {
    case "release":
      handlers.release();
      answer({});
      return;
    case "operator":
      answer({ isObeyed: handlers.operate(asked.command, asked.vm) });
      return;
    case "flip":
      answer({ hasFlipped: handlers.flip(asked.at, asked.vm) });
      return;
    case "pause-machine":
      handlers.pauseMachine((isPaused) => answer({ isPaused }), asked.vm);
      return;
    case "resume-machine":
      handlers.resumeMachine(asked.vm);
      answer({});
      return;
    case "crash-machine":
      answer({ hasCrashed: handlers.crashMachine(asked.vm) });
      return;
    case "hardware":
      handlers.setHardware(asked.faults);
      answer({});
      return;
    case "swap-disk":
      handlers.swapDisk();
      answer({});
      return;
    case "quiesce":
      handlers.quiesce(answer);
      return;
    case "status":
      answer(handlers.status(asked.vm));
      return;
    case "stop":
      handlers.stop(answer);
      return;
    default:
      kind satisfies never;
      return;
  }
}

function parseRequest(data: Uint8Array): Parsed<ControlRequest> {
  let value: unknown;
  try {
    value = JSON.parse(Buffer.from(data).toString());
  } catch {
    return refuse("no JSON");
  }
  const wrong = request(value);
  if (wrong !== null) return refuse("wrong request");
  return { ok: true, value: value as ControlRequest };
}
