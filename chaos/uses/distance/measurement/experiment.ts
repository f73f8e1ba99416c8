/** A `Method`, with the running cluster on which one point of a sweep is measured. */

import type { ScriptedSession } from "../../../run/scripted-session.ts";
import type { Method } from "../question/method.ts";
import type { Load } from "./clients.ts";
import type { Testbed } from "./testbed.ts";

export interface Experiment extends Method {
  readonly bed: Testbed;
  readonly load: Load;
  readonly session: ScriptedSession;
  /** Earlier than `endsAt`, by the time that the site loss and the checks need. */
  readonly samplingEndsAt?: number | undefined;
  /** The samples at which the objectives are first judged, where each one is expensive. */
  readonly firstLook?: number;
  /** Called before each request of a closed loop. The request waits for the returned promise. */
  readonly pause?: (() => Promise<void> | null) | undefined;
  /** Watches the machine while samples are taken. */
  readonly watch?: (work: () => Promise<void>) => Promise<void>;
  readonly onStep?: ((line: string) => void) | undefined;
}
