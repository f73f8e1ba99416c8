import { QUICK, runOnProcesses } from "./on-processes.ts";

await runOnProcesses(QUICK);
