/** Chooses the advice for a native guest whose first start has failed. */
import { acceleratorIn } from "../../check/native/accelerator.ts";
import { remedyOf } from "../../check/native/guest-start.ts";
import { ACCELERATOR } from "../../guests/image/accelerator.ts";
import { EMULATED_PROCESSOR } from "../../guests/image/qemu.ts";
import { eventsNamed } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";

export const WITHOUT_KVM = `To run without KVM, set ${ACCELERATOR}=emulator.`;
const SLOW_IMAGE = "If it was still starting, give more time: --option startMs=20m.";
/** The exit status after SIGILL. */
const ILLEGAL_INSTRUCTION = 132;

interface Guest {
  readonly name: string;
  readonly isImage: boolean;
  /** A sentence that names its log. */
  readonly output: string;
}

/** @param end the event that ended the start */
export function hintOnStart(events: readonly RunEvent[], end: RunEvent, guest: Guest): string {
  const boots = eventsNamed(events, "guest-accelerator");
  if (boots.some(({ accelerator }) => accelerator === null)) return WITHOUT_KVM;
  if (!guest.isImage && boots.length > 0 && needsNewerProcessor(events))
    return "It needs a newer processor. Add --option processor=x86-64-v3.";
  const hints = guest.isImage ? hintsOnImage(events, guest) : hintsOnProgram(events, end, guest);
  return [...hints, ...(acceleratorIn(events) === "kvm" ? [WITHOUT_KVM] : [])].join(" ");
}

function needsNewerProcessor(events: readonly RunEvent[]): boolean {
  return (
    eventsNamed(events, "guest-member").some(({ status }) => status === ILLEGAL_INSTRUCTION) ||
    eventsNamed(events, "guest-not-started").some(({ isProcessorRefused }) => isProcessorRefused)
  );
}

function hintsOnProgram(
  events: readonly RunEvent[],
  end: RunEvent,
  { name, output }: Guest,
): readonly string[] {
  const isFull = eventsNamed(events, "alert").some(({ code }) => code === "volume-full");
  if (isFull) return [`Raise topology.volumeBlocks, or give ${name} less data.`];
  const remedy = remedyOf(events, end);
  return remedy === undefined ? [output] : [remedy, output];
}

function hintsOnImage(events: readonly RunEvent[], { output }: Guest): readonly string[] {
  const isLate = eventsNamed(events, "guest-not-started").some(({ cause }) => cause === "timeout");
  const isEmulated = acceleratorIn(events) === "tcg";
  const mayLackProcessor = isEmulated && eventsNamed(events, "guest-booted").length === 0;
  return [
    output,
    ...(isLate ? [SLOW_IMAGE] : []),
    ...(mayLackProcessor ? [EMULATED_PROCESSOR] : []),
  ];
}
