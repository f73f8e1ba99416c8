/** A service with its own suite, on real processes: what its pull requests pass and fail on. */
import { readFileSync } from "node:fs";
import t from "tap";
import { needsMount } from "../../support/native.ts";
import { needs } from "../../support/servers.ts";
import { userProject } from "../../support/user-project.ts";

const NEEDS = { skip: needsMount().skip || needs("postgres").skip, timeout: 900_000 };
t.setTimeout(NEEDS.timeout);

const service = readFileSync("suites/long/clusters/orders/service.mjs.txt", "utf8");
const suite = readFileSync("suites/long/clusters/orders/suite.mjs.txt", "utf8");

/** The service answers 503 for this long after the database is back. */
function lateBy(ms: number): string {
  return `let hasFailed = false; let backAt;\n${service}`
    .replace('"error", () => undefined', '"error", () => { hasFailed = true; }')
    .replace("} catch {", "$& hasFailed = true;")
    .replace(
      "response.end(JSON",
      `if (hasFailed && Date.now() < (backAt ??= Date.now() + ${ms})) throw 0; $&`,
    );
}

await t.test("pull requests against the example's baseline", NEEDS, async (t) => {
  const { write, faultline } = userProject(t);
  write("suites/orders.test.mjs", suite);
  write("service.mjs", service);
  t.match(await faultline("suite ./suites --out base"), { status: 0 });
  const pullRequest = (code: string): ReturnType<typeof faultline> => {
    write("service.mjs", code);
    return faultline("suite ./suites --baseline base");
  };
  t.match(await pullRequest(service), { status: 0, out: "1 compared, 0 slower" });
  t.match(await pullRequest(lateBy(2_000)), {
    status: 1,
    out: /repeat 2.*regression.*of\s+your\s+calls/s,
  });
  t.match(await pullRequest(lateBy(Infinity)), {
    status: 1,
    out: /your calls: longest gap \S+ ms or more/,
  });
});
