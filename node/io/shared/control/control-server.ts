/**
 * The server of the control channel (node/wire/control.ts), over which the test harness observes a
 * node process and injects faults. node/main.ts calls `serveControl`, which streams events to every
 * attached harness and serves its requests. `reporter.mark` counts each rejected input.
 */

import type { FlushHold, FlushWatch } from "../../../core/machine/flush-watch.ts";
import type { OperatorCommand } from "../../../core/pair/contract/contract.ts";
import type { ProcessFile } from "../../../ports/process-file.ts";
import {
  type Check,
  count,
  flag,
  isRecord,
  listOf,
  name,
  oneOf,
  orAbsent,
  shape,
  text,
  variants,
} from "../../../wire/checks.ts";
import type { ControlDone, ControlRequest } from "../../../wire/control.ts";
import { hardwareFaults } from "../../../wire/hardware.ts";
import { level } from "../../../wire/identity.ts";
import { jsonOf, refuse } from "../../../wire/parsed.ts";
import { type HandshakeServer, listenWithHandshake, type Self } from "../net/handshake-server.ts";
import type { Link } from "../net/link.ts";
import type { Fields, Reporter } from "../process/reporter.ts";
import type { RunningRole } from "./running-process.ts";

/** Far above the largest request. */
const REQUEST_BYTES_MAX = 4_096;
/** Above the number of links that any cluster has to its switches. */
const LINKS_MAX = 64;

export interface ControlOptions {
  readonly file: ProcessFile;
  readonly self: Self;
  readonly reporter: Reporter;
  /** Null while the role starts. */
  readonly running: () => RunningRole | null;
  readonly exit: () => void;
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
  "dr-failover": shape({ op: oneOf("dr-failover"), force: flag, damaged: orAbsent(flag) }),
  "dr-failback": shape({ op: oneOf("dr-failback"), force: flag, damaged: orAbsent(flag) }),
  undrain: shape({ op: oneOf("undrain") }),
};

const command: Check<OperatorCommand> = (value) => {
  if (!isRecord(value) || !Object.hasOwn(COMMANDS, String(value["op"]))) return "op";
  return COMMANDS[value["op"] as Op](value);
};

const vm = orAbsent(name);

const flushWatch = shape<FlushWatch>({
  marker: orAbsent(text),
  hold: orAbsent(
    shape<FlushHold>({
      number: orAbsent(count),
      marked: orAbsent(count),
      further: orAbsent(count),
      isBefore: flag,
    }),
  ),
});

const request = variants<ControlRequest>({
  quiesce: { id: count },
  release: { id: count },
  operator: { id: count, command, vm },
  flip: { id: count, at: count, vm },
  "pause-machine": { id: count, vm },
  "flush-guest": { id: count, vm },
  "watch-flushes": { id: count, watch: orAbsent(flushWatch), vm },
  "power-on-guest": { id: count, vm },
  "resume-machine": { id: count, vm },
  "crash-machine": { id: count, vm },
  hardware: { id: count, faults: hardwareFaults },
  "swap-disk": { id: count },
  "clear-links": { id: count, links: listOf(text, LINKS_MAX) },
  status: { id: count, vm },
  stop: { id: count },
});

/** @throws EndProcess addressTaken when the address cannot be bound */
export function serveControl(options: ControlOptions): Promise<HandshakeServer> {
  const { file, self, reporter } = options;
  const take = (link: Link, data: Uint8Array): void => {
    const value = jsonOf(Buffer.from(data).toString());
    if (request(value) !== null) {
      reporter.mark(`control ${value === undefined ? "no JSON" : "wrong request"}`);
      link.close();
      return;
    }
    const asked = value as ControlRequest;
    const { id } = asked;
    handle(asked, options, (fields) =>
      link.send(JSON.stringify({ kind: "done", id, fields } satisfies ControlDone)),
    );
  };
  return listenWithHandshake({
    endpoint: file.control,
    self,
    kind: "text",
    frameBytesMax: REQUEST_BYTES_MAX,
    admit: ({ role }) => (role === "harness" ? { ok: true, value: null } : refuse("wrong role")),
    connected(_hello, openLink) {
      const follow = (event: object): void => link.send(JSON.stringify(event));
      const link = openLink({
        message: (data) => take(link, data),
        closed: () => reporter.unfollow(follow),
      });
      reporter.follow(follow);
      options.running()?.feedChecksums?.(follow);
    },
    refused: (why) => reporter.mark(`control refused: ${why}`),
  });
}

function handle(
  asked: ControlRequest,
  { file, running, exit }: ControlOptions,
  answer: (fields: Fields) => void,
): void {
  const { kind } = asked;
  const role = running();
  const machine = role?.machine?.("vm" in asked ? asked.vm : undefined);
  switch (kind) {
    case "release":
      role?.release?.();
      break;
    case "operator":
      answer({ isObeyed: role?.operate?.(asked.command, asked.vm) ?? false });
      return;
    case "flip":
      answer({ hasFlipped: machine?.flip(asked.at) ?? false });
      return;
    case "pause-machine":
      if (machine === undefined) answer({ isPaused: false });
      else machine.pause((isPaused) => answer({ isPaused }));
      return;
    case "resume-machine":
      machine?.resume();
      break;
    case "flush-guest":
    case "watch-flushes":
    case "power-on-guest":
      handleForGuest(asked, machine, answer);
      return;
    case "crash-machine":
      answer({ hasCrashed: machine?.crash() ?? false });
      return;
    case "hardware":
      role?.hardware?.set(asked.faults);
      break;
    case "swap-disk":
      role?.hardware?.swapDisk();
      break;
    case "clear-links":
      role?.setClearLinks?.(asked.links);
      break;
    case "quiesce":
      if (role?.quiesce === undefined) answer({});
      else role.quiesce(answer);
      return;
    case "status":
      answer({ role: file.role, pid: process.pid, ...role?.status(asked.vm) });
      return;
    case "stop":
      role?.beforeExit?.();
      answer({});
      // Let the reply go out first.
      setImmediate(exit);
      return;
    default:
      kind satisfies never;
  }
  answer({});
}

type GuestRequest = "flush-guest" | "watch-flushes" | "power-on-guest";

/** The requests that only a native guest can serve. For any other, the reply has no fields. */
function handleForGuest(
  asked: Extract<ControlRequest, { kind: GuestRequest }>,
  machine: ReturnType<NonNullable<RunningRole["machine"]>>,
  answer: (fields: Fields) => void,
): void {
  if (asked.kind === "watch-flushes")
    answer({ isWatching: machine?.watchFlushes?.(asked.watch ?? null) });
  else if (asked.kind === "power-on-guest") answer({ wasOff: machine?.powerOn?.() });
  else if (machine?.flush) machine.flush(() => answer({}));
  else answer({});
}
