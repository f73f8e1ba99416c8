/** The legend of the table that `faultline trace` prints, for its footer and its help. */
import { HOST_STATES, type HostState, isState } from "./columns.ts";

/** In lifecycle order, with each letter once. */
export function hostLegend(states: ReadonlySet<HostState>): readonly string[] {
  const names = Object.keys(HOST_STATES).filter(isState);
  const shown = names.filter((name) => states.has(name));
  const texts = shown.map((name) => `${HOST_STATES[name].letter} ${HOST_STATES[name].meaning}`);
  return [...new Set(texts)];
}

const ALL: ReadonlySet<HostState> = new Set(Object.keys(HOST_STATES).filter(isState));

/** The whole legend, for the help of the command. */
export const TRACE_LEGEND = `Columns:
  line     line of events.ndjson; h12: line 12 of history.ndjson
  ms       time since the run started
  +ms      since the last fault, command or heal
  a b      host state after the event; a capital letter means it has the VM:
${hostLegend(ALL)
  .map((text) => `             ${text}`)
  .join("\n")}
  q1 s1    the host that holds the quorum service's grant; the host that the
           switch sends clients to; - none, . no report yet, x down
  mark     > fault or command, < heal, ! problem, | fault active
  event    source and description; gen 4-294e is generation 4, id 294e…`;
