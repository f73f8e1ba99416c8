/**
 * Counts each host's output to clients, by boot of the VM and data generation, with the time at
 * which the host accepted its input. The switch calls `countOutput` for every reply and
 * `reportOutputs` periodically. From these reports the check `one-runner` tells whether two hosts
 * served at once.
 */
import type { HostOutput } from "./contract.ts";
import type { Effects, OutputCount, SwitchState } from "./state.ts";

/**
 * Counts output that arrived on a direct link, whatever the session's home, so that exactly one
 * switch counts it.
 */
export function countOutput(state: SwitchState, output: HostOutput, nowUs: number): void {
  const { vm, vmBoot, gen, host, bytes, intakeAtUs } = output;
  // The newest tally of a VM is nearly always the one.
  const tally = state.tallies.findLast(
    ({ note }) =>
      note.vm === vm && note.host === host && note.gen === gen.id && note.boot === vmBoot.id,
  );
  if (tally === undefined) {
    const note: OutputCount = {
      what: "outputs",
      vm,
      boot: vmBoot.id,
      gen: gen.id,
      n: gen.n,
      host,
      maxIntakeAtUs: intakeAtUs,
      firstAtUs: nowUs,
      lastAtUs: nowUs,
      bytes,
    };
    state.tallies.push({ note, isChanged: true });
    return;
  }
  const { note } = tally;
  tally.isChanged = true;
  note.maxIntakeAtUs = Math.max(note.maxIntakeAtUs, intakeAtUs);
  note.lastAtUs = nowUs;
  note.bytes += bytes;
}

/** Reports what changed since the last report. */
export function reportOutputs(state: SwitchState, nowUs: number, out: Effects): void {
  state.reportedAtUs = nowUs;
  for (const tally of state.tallies) {
    if (!tally.isChanged) continue;
    tally.isChanged = false;
    out.push({ kind: "note", note: { ...tally.note } });
  }
}
