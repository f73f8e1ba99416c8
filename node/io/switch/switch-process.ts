/**
 * The main function of a switch, the process that owns the VMs' addresses and forwards clients to
 * the active host. It connects the switch's state machine (the core) to the hosts, the clients and
 * the trunk, which is the link to the other site's switch.
 *
 * The core carries the streams of a WebAssembly guest's clients. For a native guest (an unmodified
 * program), a `GuestRoute` carries them and the core only chooses the host.
 */

import type { SwitchEffect, SwitchEvent, SwitchNote } from "../../core/switch/contract.ts";
import type { FromSwitch } from "../../core/switch/frames.ts";
import { SwitchState } from "../../core/switch/state.ts";
import { stepSwitch } from "../../core/switch/switch.ts";
import type { SwitchFile } from "../../ports/process-file.ts";
import { FROM_SWITCH, TO_SWITCH } from "../../wire/series.ts";
import type { RoleOptions, RunningRole } from "../shared/control/running-process.ts";
import { acceptHosts } from "../shared/net/host-acceptor.ts";
import { createLanSender, type LanSender } from "../shared/net/lan-sender.ts";
import { monotonicUs } from "../shared/process/clock.ts";
import type { Fields } from "../shared/process/reporter.ts";
import { startTicker } from "../shared/process/ticker.ts";
import type { SwitchInput } from "./client-events.ts";
import { createClientSockets } from "./client-sockets.ts";
import { GuestRoute } from "./guest-route.ts";
import { openTrunk, type TrunkEnd } from "./trunk.ts";

/** The core needs a tick at least every `REPORT_EVERY_US`. */
const TICK_MS = 20;

/** Returns once every address is bound. */
export async function runSwitch(options: RoleOptions<SwitchFile>): Promise<RunningRole> {
  const { file, reporter } = options;
  const driver = new SwitchDriver(options);
  const { clients, route } = driver;
  await driver.listen();
  const readLag = startTicker(TICK_MS, () => driver.dispatch({ kind: "tick" }));
  return {
    quiesce(done) {
      clients.stopIntake();
      route?.forwarder.setIntakeStopped(true);
      driver.dispatch({ kind: "report" });
      done({});
    },
    release() {
      clients.resumeIntake();
      route?.forwarder.setIntakeStopped(false);
    },
    setClearLinks: (links) => route?.setClearLinks(links),
    beforeExit: () => driver.dispatch({ kind: "report" }),
    status: () => ({
      switch: file.switch,
      vms: driver.statusOfVms(),
      lag: readLag(),
      marks: reporter.marks(),
    }),
  };
}

/** Steps the core and performs its effects. */
class SwitchDriver {
  readonly clients: ReturnType<typeof createClientSockets>;
  /** Null unless the guest is native. */
  readonly route: GuestRoute | null;
  readonly #options: RoleOptions<SwitchFile>;
  readonly #state: SwitchState;
  /** By connection number. */
  readonly #hosts = new Map<number, LanSender<FromSwitch>>();
  #trunk: TrunkEnd | null = null;

  constructor(options: RoleOptions<SwitchFile>) {
    const { site, vms, guestRoute } = options.file;
    this.#options = options;
    this.#state = new SwitchState({
      site,
      vms: vms.map(({ vm }) => vm),
      startedAtUs: monotonicUs(),
      // Uses wall time: the monotonic clock resets on reboot, but hosts remember earlier routes.
      firstRoute: Date.now() * 1_000,
    });
    this.clients = createClientSockets(site, this.dispatch);
    this.route =
      guestRoute === undefined ? null : new GuestRoute(guestRoute, options, this.dispatch);
  }

  readonly dispatch = (input: SwitchInput): void => {
    for (const effect of stepSwitch(this.#state, stamped(input))) this.#perform(effect);
    // Counting a reply changes no route, and happens while the forwarder is at work.
    if (this.route === null || input.kind === "forwarded") return;
    for (const { followed } of this.#state.vms.values()) this.route.follow(followed);
  };

  /** @throws EndProcess addressTaken when an address cannot be bound */
  async listen(): Promise<void> {
    const { file, self, reporter } = this.#options;
    const { dispatch } = this;
    await acceptHosts({
      endpoint: file.listen,
      self,
      reporter,
      parse: (bytes) => TO_SWITCH.parse(bytes),
      up: (conn, host, link) => {
        this.#hosts.set(conn, createLanSender(link, FROM_SWITCH));
        dispatch({ kind: "host-up", conn, host });
      },
      down: (conn) => {
        this.#hosts.delete(conn);
        dispatch({ kind: "host-down", conn });
      },
      frame: (conn, frames) => {
        for (const frame of frames) dispatch({ kind: "host-frame", conn, frame });
      },
    });
    if (file.trunk !== null)
      this.#trunk = await openTrunk({ file: file.trunk, self, reporter, dispatch });
    if (this.route !== null) await this.route.listen();
    else for (const { vm, client } of file.vms) await this.clients.listen(vm, client, file);
  }

  statusOfVms(): readonly Fields[] {
    return [...this.#state.vms.values()].map(({ vm, followed, sessions }) => ({
      vm,
      followed: followed?.announcement ?? null,
      via: followed?.path?.via ?? null,
      sessions: this.route?.forwarder.connectionCount ?? sessions.size,
    }));
  }

  #perform(effect: SwitchEffect): void {
    // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- the default is typed
    switch (effect.kind) {
      case "send-host":
        // A receipt only frees memory, so it waits for the next request or heartbeat.
        if (effect.frame.kind === "taken") this.#hosts.get(effect.conn)?.sendLater(effect.frame);
        else this.#hosts.get(effect.conn)?.send(effect.frame);
        return;
      case "send-trunk":
        this.#trunk?.send(effect.conn, effect.frame);
        return;
      case "want-turn":
        setImmediate(this.dispatch, { kind: "turn" });
        return;
      case "note":
        this.#report(withSilence(effect.note, this.#state));
        return;
      case "mark":
        this.#options.reporter.mark(effect.mark);
        return;
      default:
        this.clients.perform(effect);
    }
  }

  /** When the core resets a VM's sessions, the forwarded connections end too. */
  #report({ what, ...fields }: SwitchNote): void {
    const { reporter } = this.#options;
    if (what === "sessions-reset" && this.route !== null)
      reporter.event(what, { ...fields, count: this.route.forwarder.resetConnections() });
    else reporter.event(what, fields);
  }
}

/** In place: copying an event costs more than most steps. */
function stamped(input: SwitchInput): SwitchEvent {
  const event = input as SwitchInput & { nowUs: number };
  event.nowUs = monotonicUs();
  return event;
}

/** Adds how long a lost host's own link has been silent. A loss by way of the trunk hides that. */
function withSilence(note: SwitchNote, { lan }: SwitchState): SwitchNote & { silentUs?: number } {
  if (note.what !== "unfollowed") return note;
  const own = [...lan.values()].findLast(({ host }) => host === note.host);
  return own === undefined ? note : { ...note, silentUs: Math.round(own.silence.us) };
}
