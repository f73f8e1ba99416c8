/** An `EXEC` of a request file is a read, an invariant or a step of the setup. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { hideSecrets } from "../../../../harness/support/secrets.ts";
import { LocalServices } from "../../../support/local-services.ts";
import { sampled } from "../../../support/size.ts";
import { proved, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const WRITE = "### write\nPOST http://cluster/orders\n\n{{id}}\n";

/** The shop stores each order as a file. */
async function started(t: Test, text: string, readyMs = 0) {
  const folder = t.testdir({ orders: { first: "" } });
  const orders = join(folder, "orders");
  const shop = shopWith(({ body }, usual) => {
    writeFileSync(join(orders, body), `tea ${body}\n`);
    return usual();
  });
  const services = new LocalServices(folder);
  const load = await proved(t, shop, text, { services, readyMs, skipsPauses: true });
  const newest = () => join(orders, shop.orders.at(-1) ?? "");
  return { load, folder, newest, services, shop };
}

const READS = {
  "no output": "EXEC db\nls orders | sed -n '/{{id}}/p'",
  "0": "# @expect body == 1\nEXEC db\nls orders | grep {{id}} | wc -l | tr -d ' '",
  "0 as $": "# @expect $ >= 1\nEXEC db\nls orders | grep {{id}} | wc -l",
  "0 and status 1": "EXEC db\nls orders | grep -c {{id}}",
  "status 1": "EXEC db\ntest -f orders/{{id}}",
  "status 1 from grep": "EXEC db\ngrep -rh {{id}} orders",
  "an error with the id": "EXEC db\ncat orders/{{id}}",
  "a listing without it": "EXEC db\nls orders",
};

for (const [absent, read] of sampled(Object.entries(READS), 2)) {
  await t.test(`a read finds a loss if an absent write gives ${absent}`, async (t) => {
    const { load, newest } = await started(t, `${WRITE}### read\n${read}`);
    await load.write(3);
    t.match(await load.judge(), { lost: 0, durability: /^pass: 3 of 3/ });
    const lossy = await load.nextRun();
    await lossy.write(3);
    rmSync(newest());
    const verdict = await lossy.judge();
    t.match(verdict, { lost: 1, durability: /^fail/ });
    t.notMatch(
      JSON.stringify([verdict, lossy.purposes, lossy.progress]),
      /\b(100\d|200|2xx)\b(?![,}])/,
    );
  });
}

await t.test("a command that fails for another reason shows no loss", async (t) => {
  const read = "test -f down && { echo cannot connect >&2; exit 1; }\ntest -f orders/{{id}}";
  const { load, folder } = await started(t, `${WRITE}### read\nEXEC db\n${read}`);
  await load.write(2);
  writeFileSync(join(folder, "down"), "");
  const verdict = await load.judge();
  t.match(verdict, { lost: 0, durability: /^unknown/ });
  t.match(JSON.stringify(verdict), "exit status 1, expected 0: cannot connect");
});

for (const [rule, command] of [
  ["body == 0", "ls | grep bad | wc -l | tr -d ' '"],
  ["$.n == 0", `echo "{\\"n\\": $(ls | grep -c bad), \\"errors\\": [1]}"`],
  ["status 0", "test ! -f bad"],
]) {
  await t.test(`the invariant ${rule} fails only once it is broken`, async (t) => {
    const text = `${WRITE}### read\n# @expect ${rule}\nEXEC db\n${command}`;
    const { load, folder } = await started(t, text);
    await load.write(1);
    t.match(await load.judge(), { consistency: /^pass/ });
    const broken = await load.nextRun();
    await broken.write(1);
    writeFileSync(join(folder, "bad"), "");
    t.match(await broken.judge(), { consistency: /^fail: .*no longer holds/ });
  });
}

await t.test("a setup runs once, with the time of a start, and its token is hidden", async (t) => {
  const token = "9f8Qz1x7Lk20aaB4";
  const setup = `### setup\nEXEC web\necho ran >> log; PASSWORD=x; printf '%s%s\\n' 9f8Qz1x7 Lk20aaB4\n`;
  const write = WRITE.replace("orders\n", "orders?t={{setup.response.body}}\n");
  const folder = t.testdir();
  const services = new LocalServices(folder);
  const shop = shopWith(({ line }) => [line === `POST /orders?t=${token}` ? 201 : 401]);
  const load = await proved(t, shop, setup + write, { services, readyMs: 90_000 });
  await load.inOtherProcess();
  t.equal(readFileSync(join(folder, "log"), "utf8"), "ran\n");
  t.equal(services.commands[0]?.timeoutMs, 90_000);
  t.equal(hideSecrets(`sent ${token}`), "sent [secret]");
});

await t.test("a setup that fails is refused with its exit status and stderr", async (t) => {
  await t.rejects(started(t, `### setup\nEXEC web\necho no such user >&2; exit 3\n${WRITE}`), {
    message:
      /setup failed before any fault \(exit status 3, expected 0\)\n> EXEC web\n< exit status 3:\n< no such user$/,
  });
  t.same(readdirSync(join(t.testdirName, "orders")), ["first"]);
});
