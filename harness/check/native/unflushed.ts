/**
 * Names the likely cause of lost writes in a compose guest. A member that flushes before its reply
 * sends a block of its volume to the mirror during each write, so a volume that sent none is suspect.
 */
import { eventsNamed } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";
import { escapeControls } from "../../support/input/escape.ts";
import type { AcknowledgedWrite } from "../durability/read-back.ts";
import { counted, grouped } from "../shared/wording.ts";

/** Empty unless writes were lost, and the record has the guest's volumes. */
export function describeUnflushed(
  events: readonly RunEvent[],
  writes: readonly AcknowledgedWrite[],
): readonly string[] {
  const volumes = eventsNamed(events, "guest-volume");
  const lost = writes.filter(({ outcome }) => outcome.kind === "lost");
  if (volumes.length === 0 || lost.length === 0) return [];
  const periods = eventsNamed(events, "guest-io");
  // A host that crashes does not report its last period.
  const observed = lost.flatMap(({ operation: { invokedAt }, ackedAt }) => {
    const during = periods.filter(({ at, spanUs = 0 }) => at - spanUs < ackedAt && invokedAt < at);
    const isListed = during.every(({ bytes, blocks }) => bytes === 0 || blocks !== undefined);
    const isWhole = during.some(({ at }) => at >= ackedAt);
    return isListed && isWhole ? [during.flatMap(({ blocks = [] }) => blocks)] : [];
  });
  const unflushed = volumes.flatMap((volume) => {
    const own = new Set(volume.blocks);
    const count = observed.filter((written) => !written.some((block) => own.has(block))).length;
    return count === 0 ? [] : { volume, count };
  });
  const suspects = unflushed
    .filter(({ volume }) => volume.isLayer !== true)
    .map(({ volume: { name, members = [], advice }, count }) => {
      const during = `${grouped(count)} of the ${grouped(lost.length)} lost writes`;
      return `The volume ${name} of ${members.join(", ")} had no flush while ${during} were acknowledged. ${advice}.`;
    });
  if (suspects.length > 0) return suspects;
  // Most layers are idle, so they are named only if no volume explains the loss.
  const layers = unflushed.map(({ volume }) => volume.name).join(", ");
  const ofLayers =
    layers &&
    ` The files outside the volumes of ${layers} had none. ${unflushed[0]?.volume.advice}.`;
  return [
    `No volume was seen without a flush while the lost writes were acknowledged.${ofLayers} A member may also flush on a timer, or keep data in memory.`,
  ];
}

/** No read may cover these files, so they are named whatever the verdict. */
export function describeLostFiles(events: readonly RunEvent[]): readonly string[] {
  const losses = eventsNamed(events, "files-lost");
  const warnings = [...new Set(losses.map(({ volume }) => volume))].map((name) => {
    const own = losses.filter(({ volume }) => volume === name);
    const { members = [], example = "" } = own[0] ?? {};
    const files = counted(
      own.reduce((sum, { count = 0 }) => sum + count, 0),
      "file",
    );
    return escapeControls(
      `The failover lost or emptied at least ${files} written under load to the volume ${name} of ${members.join(", ")}, such as ${example}. If they matter, add a read for them to the request file, and fsync each file and its folder before the reply.`,
    );
  });
  if (eventsNamed(events, "files-not-listed").length > 0)
    warnings.push(
      "The guest's changed files were too many to list, or took too long, so a failover may have lost some unnoticed.",
    );
  if (eventsNamed(events, "written-back").some(({ isDone }) => isDone !== true))
    warnings.push(
      "The guest's start-up writes could not be written back before a fault, so they were at risk too.",
    );
  return warnings;
}
