/** The check `members`: no member of a compose guest stays down after its own exit. */
import { eventsNamed, type StoredEvent } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import type { GuestTrouble } from "./guest-exits.ts";
import { guestStarts } from "./guest-starts.ts";

/** A single member's exit is that of the guest, which guest-exits.ts reports. */
export function checkMembers(events: readonly RunEvent[]): GuestTrouble {
  const changes = eventsNamed(events, "guest-member");
  const servedAt = guestStarts(events)[0]?.at;
  if (servedAt === undefined) return { checks: [], warnings: [] };
  const described = (state: string): readonly string[] => {
    const found = changes.filter((change) => change.at > servedAt && change.state === state);
    const exitOf = (status: number | undefined): string =>
      status === undefined ? "" : ` exited with status ${status}`;
    return [
      ...new Set(
        found.map(({ member, status, source }) => `On ${source}, ${member}${exitOf(status)}`),
      ),
    ];
  };
  const warnings = [
    ...described("restarting").map((exit) => `${exit}, and its restart policy started it again.`),
    ...lateCompletions(changes, servedAt),
    ...described("unhealthy").map((member) => `${member} failed its health check.`),
  ];
  const count = new Set(changes.map(({ member }) => member)).size;
  if (count < 2) return { checks: [], warnings };
  const name = "members";
  const exits = described("exited");
  if (exits.length === 0)
    return {
      checks: [
        { name, verdict: "pass", why: `none of ${count} members stayed down after an exit` },
      ],
      warnings,
    };
  const why = `${exits.join(". ")}. No restart policy started it again; its output is in that host's guest log`;
  return { checks: [{ name, verdict: "fail", why, concern: "exits" }], warnings };
}

/** The set-up waits for every known job, so a later success may be a server that has given up. */
function lateCompletions(
  changes: readonly StoredEvent<"guest-member">[],
  servedAt: Micros,
): readonly string[] {
  const completions = changes.filter(({ state }) => state === "completed");
  return completions
    .filter(
      (change) =>
        change.at > servedAt &&
        completions.find(({ member }) => member === change.member) === change,
    )
    .map(
      ({ member }) =>
        `${member} exited with status 0, and was taken for a job. If it must keep running, give it the label faultline.job: false.`,
    );
}
