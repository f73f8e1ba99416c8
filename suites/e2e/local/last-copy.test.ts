/** The pair keeps its last good copy, with real processes and files. */
import t from "tap";
import { LAST_COPY_CASES, runCase, TORN_WRITE } from "../../chaos/last-copy-cases.ts";
import { firstOrAll } from "../../support/size.ts";

t.setTimeout(600_000);

for (const one of firstOrAll([...LAST_COPY_CASES, TORN_WRITE]))
  await t.test(one.title, { timeout: 120_000 }, (t) => runCase(t, one, "local"));
