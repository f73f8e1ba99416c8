/** The `switch` role: connects the switch core to client sockets and to the hosts. */

import type { SwitchEffect, SwitchEvent } from "../core/switch/contract.ts";
import type { FromSwitch } from "../core/switch/frames.ts";
import { SwitchState } from "../core/switch/state.ts";
import { stepSwitch } from "../core/switch/switch.ts";
import type { SwitchFile } from "../ports/process-file.ts";
import { FROM_SWITCH, TO_SWITCH } from "../wire/series.ts";
import { createClientSockets, type SwitchInput } from "./client-sockets.ts";
import { monotonicUs } from "./clock.ts";
import { acceptHosts } from "./host-acceptor.ts";
import { createLanSender, type LanSender } from "./lan-sender.ts";
import type { Fields } from "./reporter.ts";
import type { RoleOptions, RunningRole } from "./running-process.ts";
import { startTicker } from "./ticker.ts";
import { openTrunk, type TrunkEnd } from "./trunk.ts";

const TICK_MS = 20;

/** Returns once every address is bound. */
export async function runSwitch(options: RoleOptions<SwitchFile>): Promise<RunningRole> {
  const { file, self, reporter } = options;
  const { site } = file;
  const vms = file.vms.map(({ vm }) => vm);
  // Uses wall time: the monotonic clock resets on reboot, but the hosts remember earlier routes.
  const firstRoute = Date.now() * 1_000;
  const state = new SwitchState({ site, vms, startedAtUs: monotonicUs(), firstRoute });
  let trunk: TrunkEnd | null = null;
  const dispatch = (input: SwitchInput): void => {
    for (const effect of stepSwitch(state, stamped(input))) perform(effect);
  };
  const perform = (effect: SwitchEffect): void => {
    // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- the default is typed
    switch (effect.kind) {
      case "send-host":
        hosts.get(effect.conn)?.send(effect.frame);
        return;
      case "send-trunk":
        trunk?.send(effect.conn, effect.frame);
        return;
      case "want-turn":
        return void setImmediate(dispatch, { kind: "turn" });
      case "note": {
        const { what, ...fields } = effect.note;
        reporter.event(what, fields);
        return;
      }
      case "mark":
        reporter.mark(effect.mark);
        return;
      default:
        clients.perform(effect);
    }
  };
  const clients = createClientSockets(site, dispatch);
  /** By connection number. */
  const hosts = new Map<number, LanSender<FromSwitch>>();
  await acceptHosts({
    endpoint: file.listen,
    self,
    reporter,
    parse: (bytes) => TO_SWITCH.parse(bytes),
    up(conn, host, link) {
      hosts.set(conn, createLanSender(link, FROM_SWITCH));
      dispatch({ kind: "host-up", conn, host });
    },
    down(conn) {
      hosts.delete(conn);
      dispatch({ kind: "host-down", conn });
    },
    frame(conn, frames) {
      for (const frame of frames) dispatch({ kind: "host-frame", conn, frame });
    },
  });
  if (file.trunk !== null) trunk = await openTrunk({ file: file.trunk, self, reporter, dispatch });
  for (const { vm, client } of file.vms) await clients.listen(vm, client);
  const takeLag = startTicker(TICK_MS, () => dispatch({ kind: "tick" }));
  return {
    quiesce(done) {
      clients.stopIntake();
      dispatch({ kind: "report" });
      done({});
    },
    release: () => clients.resumeIntake(),
    farewell: () => dispatch({ kind: "report" }),
    status() {
      const vms = statusOf(state);
      return { switch: file.switch, vms, lag: takeLag(), marks: reporter.marks() };
    },
  };
}

/** In place: copying an event costs more than most steps. */
function stamped(input: SwitchInput): SwitchEvent {
  const event = input as SwitchInput & { nowUs: number };
  event.nowUs = monotonicUs();
  return event;
}

function statusOf(state: SwitchState): readonly Fields[] {
  return [...state.vms.values()].map(({ vm, followed, sessions }) => ({
    vm,
    followed: followed?.announcement ?? null,
    via: followed?.path?.via ?? null,
    sessions: sessions.size,
  }));
}
