/**
 * Watches the WAN frames of both sites, and adds the true age of the recovery copy to each lag
 * report. The check `lag-bound` compares it with the lag and the clients' history.
 */
import type { WanEffect } from "../../../../node/core/dr/contract/messages.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { Micros } from "../../../record/types.ts";
import type { MakeCore } from "./core.ts";

export function withCopyAge(make: MakeCore, now: () => Micros): MakeCore {
  /** By connection: when each unacknowledged batch was sent. Null for one that commits nothing. */
  const batches = new Map<number, (Micros | null)[]>();
  let copyAtUs = 0;
  const takeFrame = ({ conn, frame }: WanEffect): void => {
    if (frame?.kind === "ack") copyAtUs = Math.max(copyAtUs, batches.get(conn)?.shift() ?? 0);
    if (frame?.kind !== "blocks" || frame.end === "more") return;
    batches.set(conn, [...(batches.get(conn) ?? []), frame.end === "partial" ? null : now()]);
  };
  const observe = (effect: HostEffect): HostEffect => {
    if (effect.kind === "send-wan") takeFrame(effect);
    if (effect.kind !== "note" || effect.note.what !== "dr-lag") return effect;
    const note = { ...effect.note, copyAtUs };
    return { ...effect, note };
  };
  return (config) => {
    const core = make(config);
    if (config.dr === undefined) return core;
    return { peek: () => core.peek(), step: (event) => core.step(event).map(observe) };
  };
}
