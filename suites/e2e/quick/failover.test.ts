/** Runs a few cases of suites/failover on real processes. e2e/failover runs the rest. */
import { QUICK, runOnProcesses } from "../failover/on-processes.ts";

await runOnProcesses(QUICK);
