/**
 * The check `file-system`: e2fsck finds nothing wrong on either copy of a native guest's volume.
 *
 * A native guest is a real program or VM image with an ext4 file system on the mirrored disk.
 */
import type { FieldsOf } from "../../record/events.ts";
import type { CheckResult, RunEvent } from "../../record/types.ts";

/** Empty for a run that ended before its last audit. */
export function checkFileSystem(events: readonly RunEvent[]): readonly CheckResult[] {
  const copies = events.filter((event) => event.what === "fsck");
  if (copies.length === 0) return [];
  const count = (wanted: FieldsOf<"fsck">["result"]): number =>
    copies.filter(({ result }) => result === wanted).length;
  const isOpen = count("clean") === 0 || count("clean") + count("skipped") < copies.length;
  const why = copies.map((copy) => `host ${copy.host}: ${copy.why}`).join("; ");
  const verdict = count("errors") > 0 ? "fail" : isOpen ? "unknown" : "pass";
  return [{ name: "file-system", verdict, why }];
}
