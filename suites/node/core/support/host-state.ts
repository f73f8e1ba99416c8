/** The state of one host, for tests that call a protocol step directly. */
import type { HostConfig, HostNote } from "../../../../node/core/pair/contract/contract.ts";
import { HostState } from "../../../../node/core/pair/state/host-state.ts";
import type { OpenSession } from "../../../../node/core/pair/state/session.ts";
import { timingFor } from "../../../../node/core/timing.ts";
import { configOf } from "./world-state.ts";

/** Host a, before its start. */
export function newHost(config: Partial<HostConfig> = {}): HostState {
  return new HostState({ ...configOf("a", timingFor({ peer: 0, quorum: 0 })), ...config });
}

/** Opens a session that can send, and that has only the given fields besides. */
export function openSession(host: HostState, fields: object): OpenSession {
  const stream = { kind: "open", id: "session", path: "alink0", conn: 1, sent: 0 };
  const session = { ...stream, resync: null, incompatibility: null, ...fields } as OpenSession;
  host.session = session;
  return session;
}

export function notesOf({ out }: HostState): readonly HostNote[] {
  return out.flatMap((effect) => (effect.kind === "note" ? effect.note : []));
}
