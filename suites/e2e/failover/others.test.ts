/** Runs the cases of suites/failover that quick.test.ts leaves out, on real processes. */
import { QUICK, runOnProcesses } from "./on-processes.ts";

await runOnProcesses(`^(?!${QUICK})`);
