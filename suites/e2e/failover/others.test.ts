/** Runs the cases of suites/failover that e2e/quick leaves out, on real processes. */
import { QUICK, runOnProcesses } from "./on-processes.ts";

await runOnProcesses(`^(?!${QUICK})`);
