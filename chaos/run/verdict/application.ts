/** What a verdict says about the application around a protected compose service. */

import { crashesIn } from "../../../harness/check/logs/quotes.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { flagToLeave } from "../../plan/sites.ts";
import type { Evidence } from "./evidence.ts";

type System = NonNullable<VerdictDocument["system"]>;

/** Adds nothing for any other guest. */
export function withApplication(system: System, { events, injected }: Evidence): System {
  const [application] = eventsNamed(events, "application");
  if (application === undefined) return system;
  const { services = [], site = null } = application;
  const { notes = [], warnings = [] } = system;
  const names = services.join(", ");
  if (site === null) {
    const note = `The application (${names}) was not started, so these figures are the service's own. Add --workload ./requests.http to measure it.`;
    return services.length === 0 ? system : { ...system, notes: [note, ...notes] };
  }
  const subject =
    services.length === 0 ? "The requests came from" : `The application (${names}) ran at`;
  const lost = injected
    .filter(({ takenSite }) => takenSite === site)
    .slice(0, 1)
    .map(
      ({ name }) =>
        `${name} took away site ${site}, the application's own, so its downtime lasts as long as that fault. To measure the other site, add ${flagToLeave(site)}.`,
    );
  const crashes = crashesIn(events).filter(({ service }) => services.includes(service));
  return {
    ...system,
    notes: [`${subject} site ${site}, and the figures are those of its requests.`, ...notes],
    warnings: [...lost, ...warnings],
    ...(crashes.length > 0 && { crashes }),
  };
}
