/** The cases that `npm test` runs on real processes. The nightly run has all the others. */
export const QUICK = "(level2/crash|level3/crash)$";

/** Runs the cases of suites/failover whose names match, on real processes behind Toxiproxy. */
export async function runOnProcesses(cases: string): Promise<void> {
  process.env["FAULTLINE_TEST_BED"] = "local";
  process.env["FAULTLINE_TEST_CASES"] = cases;
  await import("../../failover/level2.test.ts");
  await import("../../failover/level3.test.ts");
  await import("../../failover/splitsite.test.ts");
  await import("../../failover/split-brain.test.ts");
}
