/**
 * The TCP side of a switch, the process that owns the VMs' addresses and forwards clients to the
 * active host. It listens on those addresses and numbers each client connection (a session). Socket
 * events go to the switch's state machine (its core), and `perform` applies the core's effects to
 * the sockets.
 */

import { randomInt } from "node:crypto";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import type { VmId } from "../../core/identity.ts";
import { unreachable } from "../../core/invariant.ts";
import type { SessionId } from "../../core/machine/entry.ts";
import type { SwitchEffect } from "../../core/switch/contract.ts";
import {
  portIndexOf,
  SESSIONS_OF_SITE,
  type SiteNumber,
  sessionOf,
} from "../../core/switch/home.ts";
import type { Endpoint, SwitchFile } from "../../ports/process-file.ts";
import { bind } from "../shared/net/handshake-server.ts";
import { batchEvents, type SwitchInput } from "./client-events.ts";

export type ClientEffect = Extract<SwitchEffect, { readonly session: SessionId }>;

/**
 * Session numbers count up from a random multiple of this step, so that a restarted switch is
 * unlikely to reuse one.
 */
const FIRST_SESSION_STEP = 2 ** 12;
const FIRST_SESSION_CHOICES = SESSIONS_OF_SITE / FIRST_SESSION_STEP;

/**
 * TCP keepalive delay, the same as Redis's. A client that loses power sends no FIN, so its session
 * would otherwise stay open forever.
 */
const KEEP_ALIVE_MS = 300_000;

/** V8 keeps typed arrays up to this size on its heap. */
const ON_HEAP_BYTES_MAX = 64;

type FurtherEntrances = Pick<SwitchFile, "otherPorts" | "privateSocket">;

/** In the order of the guest's ports. */
function entrancesOf(
  first: Endpoint,
  { otherPorts = [], privateSocket }: FurtherEntrances,
): readonly (Endpoint | string)[] {
  const endpoints = [first, ...otherPorts.map((port) => ({ ...first, port }))];
  return privateSocket === undefined ? endpoints : [...endpoints, privateSocket];
}

/** Binds a VM's client-facing address, or a Unix socket. @throws EndProcess addressTaken */
export async function listenForClients(
  entrance: Endpoint | string,
  accept: (socket: Socket) => void,
): Promise<void> {
  const keepAlive = { keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
  const server = createServer({ allowHalfOpen: true, noDelay: true, ...keepAlive }, (socket) => {
    // Errors are handled by the `close` event that follows.
    socket.on("error", () => undefined);
    accept(socket);
  });
  if (typeof entrance !== "string") return bind(server, entrance);
  rmSync(entrance, { force: true });
  await once(server.listen(entrance), "listening");
}

/** Each call returns the next number that stands for this port. */
function sessionNumbers(site: SiteNumber): (portIndex: number, portCount: number) => SessionId {
  let next = randomInt(FIRST_SESSION_CHOICES) * FIRST_SESSION_STEP;
  return (portIndex, portCount) => {
    for (;;) {
      const session = sessionOf(site, next);
      next = (next + 1) % SESSIONS_OF_SITE;
      if (portIndexOf(session, portCount) === portIndex) return session;
    }
  };
}

export function createClientSockets(site: SiteNumber, step: (input: SwitchInput) => void) {
  const { dispatch, drained } = batchEvents(step);
  const sockets = new Map<SessionId, Socket>();
  /** Sessions that the switch core has paused. */
  const paused = new Set<SessionId>();
  const nextSession = sessionNumbers(site);
  let isStopped = false;

  function accept(vm: VmId, session: SessionId, socket: Socket): void {
    sockets.set(session, socket);
    socket.on("data", (bytes: Buffer) => dispatch({ kind: "client-data", session, bytes }));
    socket.on("end", () => dispatch({ kind: "client-fin", session }));
    socket.once("close", () => {
      paused.delete(session);
      // Already removed if the switch reset the session.
      if (!sockets.delete(session)) return;
      const isComplete = socket.readableEnded && socket.writableFinished;
      if (!isComplete) dispatch({ kind: "client-gone", session });
    });
    if (isStopped) socket.pause();
    dispatch({ kind: "client-accepted", vm, session });
  }

  return {
    /** @throws EndProcess addressTaken when the address cannot be bound */
    async listen(vm: VmId, first: Endpoint, further: FurtherEntrances = {}): Promise<void> {
      const entrances = entrancesOf(first, further);
      for (const [index, entrance] of entrances.entries())
        await listenForClients(entrance, (socket) =>
          accept(vm, nextSession(index, entrances.length), socket),
        );
    },
    perform(effect: ClientEffect) {
      const { session } = effect;
      const socket = sockets.get(session);
      if (socket === undefined) return;
      switch (effect.kind) {
        case "write-client":
          return void socket.write(writable(effect.bytes), (error) => {
            if (error == null) drained(session, effect.upTo, effect.bytes.length);
          });
        case "end-client":
          return void socket.end(() => {
            if (socket.writableFinished) {
              dispatch({ kind: "client-drained", session, upTo: effect.upTo });
            }
          });
        case "reset-client":
          sockets.delete(session);
          // Only TCP has a reset.
          return void (socket.localPort === undefined
            ? socket.destroy()
            : socket.resetAndDestroy());
        case "pause-client":
          paused.add(session);
          return void socket.pause();
        case "resume-client":
          paused.delete(session);
          return isStopped ? undefined : void socket.resume();
        default:
          return unreachable(effect);
      }
    },
    /** Stops reading from clients, including those that connect meanwhile. */
    stopIntake(): void {
      isStopped = true;
      for (const socket of sockets.values()) socket.pause();
    },
    /** Undoes `stopIntake`. */
    resumeIntake(): void {
      isStopped = false;
      for (const [session, socket] of sockets) if (!paused.has(session)) socket.resume();
    },
  };
}

/** V8 keeps short arrays on its heap. Copying one is cheaper than giving it a buffer of its own. */
function writable(bytes: Uint8Array): Uint8Array {
  if (bytes.length > ON_HEAP_BYTES_MAX) return bytes;
  const pooled = Buffer.allocUnsafe(bytes.length);
  pooled.set(bytes);
  return pooled;
}
