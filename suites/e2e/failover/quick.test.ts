/** Runs a few cases of suites/failover on real processes. others.test.ts runs the rest. */
import { QUICK, runOnProcesses } from "./on-processes.ts";

await runOnProcesses(QUICK);
