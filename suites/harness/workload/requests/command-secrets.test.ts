/** No result has a password that an `EXEC` spells out, or that its output has. */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import type { HarnessError } from "../../../../harness/support/errors.ts";
import { LocalServices } from "../../../support/local-services.ts";
import { FAST } from "./one-victim.ts";
import { proved, Shop } from "./shop.ts";

t.setTimeout(300_000);
const WRITE = "### write\nPOST http://cluster/orders\n\n{{id}}\n";
const SECRETS = ["Rq83madeUp1", "Vd52madeUp2", "Hx91madeUp3", "tok_7Gq2madeUp4"];
const ANY_SECRET = /madeUp/;
/** As `psql -x` prints a row. */
const ROW = `-[ RECORD 1 ]---\nlogin     | ann\npassword  | ${SECRETS[2]}\napi_token | ${SECRETS[3]}\n`;
const CLIENTS = `true mariadb -N -p${SECRETS[0]}; true redis-cli -a ${SECRETS[1]}`;

/** Each holds while the file `drift` has a 0. */
const INVARIANTS = {
  "body contains drift=0": "cat row; echo drift=$(cat drift)",
  "body lacks drift=1": "cat row; echo drift=$(cat drift)",
  "$ == 0": "cat drift",
  "status 0": "cat row; grep -q 0 drift || { cat denied >&2; exit 1; }",
};

function started(t: Test, rule: string, command: string, drift: string) {
  const denied = `access denied for ${SECRETS[0]} and ${SECRETS[1]}`;
  const folder = t.testdir({ row: ROW, drift, denied });
  const read = `### read-drift\n# @expect ${rule}\nEXEC db\n${CLIENTS}; ${command}\n`;
  const setting = { ...FAST, drainMs: 100, services: new LocalServices(folder) };
  return proved(t, new Shop(), WRITE + read, setting);
}

for (const [rule, command] of Object.entries(INVARIANTS)) {
  await t.test(`an invariant with ${rule}`, async (t) => {
    const first = await started(t, rule, command, "0");
    for (const [drift, consistency] of [/^pass/, /^fail/].entries()) {
      const load = drift === 0 ? first : await first.nextRun();
      await load.write(1);
      writeFileSync(join(t.testdirName, "drift"), `${drift}`);
      load.fault();
      const checks = await load.judge();
      t.match(checks, { consistency, stories: { length: drift } });
      const all = [checks, load.history.lines, load.progress, load.purposes];
      t.notMatch(JSON.stringify(all), ANY_SECRET, `with a drift of ${drift}`);
    }
    const refusal = await started(t, rule, command, "1").then(
      () => undefined,
      (error: unknown) => `${String(error)}\n${(error as HarnessError).hint}`,
    );
    t.match(refusal, /the invariant of read-drift does not hold/);
    t.notMatch(refusal, ANY_SECRET);
  });
}

await t.test("a read by id whose output has changed", async (t) => {
  const services = new LocalServices(t.testdir({ row: ROW }));
  const shop = new Shop();
  const read = `### read\nEXEC db\n${CLIENTS}; grep -s {{id}} orders && cat row || true\n`;
  const orders = join(t.testdirName, "orders");
  shop.handle = ({ body }, usual) => {
    appendFileSync(orders, `${body}\n`);
    return usual();
  };
  const load = await proved(t, shop, WRITE + read, { ...FAST, drainMs: 100, services });
  await load.write(1);
  writeFileSync(orders, readFileSync(orders, "utf8").replace(/\n$/, " cancelled\n"));
  load.fault();
  const checks = await load.judge();
  t.match(checks.durability, /^fail/);
  t.notMatch(JSON.stringify([checks, load.history.lines]), ANY_SECRET);
});
