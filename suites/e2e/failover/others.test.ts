/** Runs the cases of suites/failover that e2e/quick leaves out, on real processes. */

import { sampled, sized } from "../../support/size.ts";
import { QUICK, runOnProcesses } from "./on-processes.ts";

const ON_A_PUSH = sampled(["level2/disk", "splitsite/power-level3", "splitsite/split-brain"], 1);

await runOnProcesses(sized({ small: ON_A_PUSH.join("|"), full: `^(?!${QUICK})` }));
