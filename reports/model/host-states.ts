/** The colour and legend entry of each host state, in reports and in the web console. */
import type { HostState } from "../trace/columns.ts";

const REDUNDANT = { label: "redundant", colour: "var(--green)" };
const STANDALONE = { label: "standalone", colour: "var(--amber)" };
const SYNCING = { label: "syncing", colour: "var(--blue)" };
const WAITING = { label: "starting or waiting", colour: "var(--grey)" };
const DIVERGED = { label: "diverged", colour: "var(--purple)" };
export const DOWN = { label: "down or hung", colour: "var(--red)" };

export const STATE_GROUPS: Readonly<Record<HostState, typeof DOWN>> = {
  duplex: REDUNDANT,
  "pre-elected": REDUNDANT,
  simplex: STANDALONE,
  unprotected: STANDALONE,
  redirect: { label: "using the peer's disk", colour: "var(--teal)" },
  joining: SYNCING,
  "resync-source": SYNCING,
  "resync-target": SYNCING,
  primary: { label: "primary", colour: "var(--blue)" },
  standby: { ...REDUNDANT, label: "standby" },
  waiting: WAITING,
  unheard: WAITING,
  starting: WAITING,
  blocked: WAITING,
  suspended: WAITING,
  unknown: WAITING,
  stopped: DIVERGED,
  "split-brain": DIVERGED,
  member: { label: "pool member", colour: "var(--green)" },
  fenced: { label: "fenced", colour: "var(--amber)" },
  paused: DOWN,
  dead: DOWN,
};
