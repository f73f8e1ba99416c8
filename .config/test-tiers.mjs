/** Which test files each command runs. A tier includes the ones before it. */
import { readdirSync } from "node:fs";

/** Paths below suites/ that start clusters, servers or a browser, or simulate many runs. */
const SLOW = [
  /^e2e\/(?!failover\/quick\.|cli\/local\.)/,
  /^chaos\/(compare|dr|limits|shrink|random|vms)\//,
  /^chaos\/cli\/(baseline-guards|cli|sim|sqlite|workloads)\./,
  /^chaos\/(batch\/commands|grey-links|partial-outages|scenarios|faults\/hardware-faults|verdict\/gates)\./,
  /^harness\/(adapter|systems)\//,
  /^tools\/docs\/tutorial\./,
  /^reports\/(browser|limits\/page)\./,
  /^(project\/static-checks|node\/machine\/build-gate|tools\/mutants\/few)\./,
];

/** @param file its path below suites/ */
export const isQuick = (file) => ![/^long\//, ...SLOW].some((pattern) => pattern.test(file));

export function testFiles({ slow, long }) {
  return readdirSync("suites", { recursive: true })
    .filter((file) => file.endsWith(".test.ts"))
    .filter((file) => long || !file.startsWith("long/"))
    .filter((file) => long || slow || isQuick(file))
    .sort()
    .map((file) => `suites/${file}`);
}
