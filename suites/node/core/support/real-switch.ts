/** A switch of the real kind beside the small world of world.ts: both hosts announce to it, and it has no clients but those that a schedule tells it of. */
import type { SessionId } from "../../../../node/core/machine/entry.ts";
import type { SwitchState } from "../../../../node/core/switch/state.ts";
import { createSwitch, stepSwitch } from "../../../../node/core/switch/switch.ts";
import { tell } from "./world-effects.ts";
import { after, type Host, type World } from "./world-state.ts";

const LAN_MS = 0.3;

export interface RealSwitch {
  readonly state: SwitchState;
  /** Clients that it has reset. */
  readonly resets: readonly SessionId[];
  /** Whom it reaches the VM at. */
  followed(): string | undefined;
  /** A host is gone with its link. */
  lose(name: Host): void;
  /** Its link is there again. */
  dial(name: Host): void;
}

/** @param isHeard whether hosts learn that it ignores what they announced */
export function addSwitch(world: World, isHeard = true): RealSwitch {
  const state = createSwitch({ site: 1, vms: ["vm1"], startedAtUs: 1 });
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
      if (!isHeard || effect.kind !== "send-host" || effect.frame.kind !== "ignored") continue;
      const { frame: answer } = effect;
      after(world, LAN_MS, () =>
        tell(world, host, { kind: "switch-frame", switch: "s1", conn, frame: answer }),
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
      world.drawn += 1;
      host.switchConn = world.drawn;
      tell(world, host, { kind: "switch-up", switch: "s1", conn: host.switchConn });
    },
  };
}
