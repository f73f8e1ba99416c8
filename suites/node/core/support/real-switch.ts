/**
 * Adds a real network switch to the scripted world (world.ts). A host announces to it that it runs
 * the VM, and the switch follows one host: it sends clients there. Its only clients are those that
 * a test adds.
 */

import type { SessionId } from "../../../../node/core/machine/entry.ts";
import { SwitchState } from "../../../../node/core/switch/state.ts";
import { stepSwitch } from "../../../../node/core/switch/switch.ts";
import { deliver } from "./world-effects.ts";
import { after, type Host, type World } from "./world-state.ts";

const LAN_MS = 0.3;

export interface RealSwitch {
  readonly state: SwitchState;
  /** Clients that it has reset. */
  readonly resets: readonly SessionId[];
  /** The host that it routes the VM's clients to. */
  followed(): string | undefined;
  /** Closes a host's link. */
  lose(name: Host): void;
  /** Reconnects a host's link. */
  dial(name: Host): void;
}

/** @param reportsIgnored whether the hosts are notified when it ignores an announcement */
export function addSwitch(world: World, reportsIgnored = true): RealSwitch {
  const state = new SwitchState({ site: 1, vms: ["vm1"], startedAtUs: 1 });
  const resets: SessionId[] = [];
  const known = new Set<number>();
  world.onSwitchFrame = (frame, name) => {
    if (frame.kind !== "announce" && frame.kind !== "withdraw") return;
    const host = world.hosts[name];
    const { switchConn: conn } = host;
    const nowUs = world.now * 1_000;
    if (!known.has(conn)) stepSwitch(state, { kind: "host-up", nowUs, conn, host: name });
    known.add(conn);
    for (const effect of stepSwitch(state, { kind: "host-frame", nowUs, conn, frame })) {
      if (effect.kind === "reset-client") resets.push(effect.session);
      if (!reportsIgnored || effect.kind !== "send-host" || effect.frame.kind !== "ignored")
        continue;
      const { frame: answer } = effect;
      after(world, LAN_MS, () =>
        deliver(world, host, { kind: "switch-frame", switch: "s1", conn, frame: answer }),
      );
    }
  };
  return {
    state,
    resets,
    followed: () => state.vms.get("vm1")?.followed?.path?.host,
    lose(name) {
      const { switchConn: conn } = world.hosts[name];
      stepSwitch(state, { kind: "host-down", nowUs: world.now * 1_000, conn });
    },
    dial(name) {
      const host = world.hosts[name];
      world.lastId += 1;
      host.switchConn = world.lastId;
      deliver(world, host, { kind: "switch-up", switch: "s1", conn: host.switchConn });
    },
  };
}
