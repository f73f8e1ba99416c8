/** Runs the cases of suites/failover that e2e/quick leaves out, on real processes. */

import { sized } from "../../support/size.ts";
import { QUICK, runOnProcesses } from "./on-processes.ts";

await runOnProcesses(
  sized({ small: "level2/disk|splitsite/(power-level3|split-brain)", full: `^(?!${QUICK})` }),
);
