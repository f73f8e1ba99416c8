/** `@total`: a number that each write moves by the same step. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import t from "tap";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import { loadWorkload } from "../../../../harness/workload/registry.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { fullSizeTest, sized } from "../../../support/size.ts";
import { bench, endpointOf, SPEC, workloadOf } from "../bench.ts";
import { troublesOf } from "./settle.ts";
import { proved, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const WRITE = "### write\nPOST http://cluster/pay\n\n{{id}}\n";
const fileWith = (lines: string, write = WRITE) =>
  `${write}\n### read\n${lines}\nGET http://cluster/wallet\n`;
const TOTAL = "# @total $.balance";

function wallet(step = 1, isListed = false) {
  const state = {
    balance: 100,
    payments: new Set<string>(),
    next: [] as number[],
    isBroken: false,
    hasKeys: true,
  };
  const shop = shopWith(({ line, body }) => {
    if (line.startsWith("GET")) {
      const payments = isListed ? { payments: [...state.payments] } : {};
      return state.isBroken
        ? [500, "no wallet"]
        : [200, { balance: state.balance.toFixed(2), ...payments }];
    }
    if (state.hasKeys && state.payments.has(body)) return [200];
    const times = state.next.shift();
    state.balance += step * (times ?? 1);
    if (times !== 0) state.payments.add(body);
    return times === undefined ? [200] : null;
  });
  return { state, shop };
}

await t.test("the verdict is that of counting by hand", async (t) => {
  for (let seed = 1; seed <= sized({ small: 12, full: 40 }); seed += 1) {
    const random = forkRandom(seed, "totals");
    const step = [1, -3, 0.1, 19.99][random.below(4)] ?? 1;
    const { state, shop } = wallet(step);
    const load = await proved(t, shop, fileWith(TOTAL), { skipsPauses: true });
    state.next = Array.from({ length: random.below(4) }, () => random.below(2));
    const open = state.next.length;
    await load.write(open + 3);
    load.fault();
    const damage = (random.below(9) - 4) / (random.below(4) === 0 ? 2 : 1);
    state.balance += step * damage;
    const { stories, lost } = await load.judge();
    // No interrupted write hides any damage, but those can account for a fraction of a step.
    const isPart = !Number.isInteger(damage) && open >= Math.abs(damage);
    const check = isPart ? "atomicity" : damage < 0 ? "durability" : "duplicates";
    const expected = [damage === 0 ? [] : [check], check === "durability" ? Math.ceil(-damage) : 0];
    const found = stories.map(({ check }) => check);
    t.same([found, lost], expected, `seed ${seed}`);
    load.close();
  }
});

await t.test("writes that land together after their timeouts are no damage", async (t) => {
  const judged = async (first: number[], second: number) => {
    const { state, shop } = wallet();
    const load = await proved(t, shop, fileWith(TOTAL), { skipsPauses: true });
    load.load.phase("fault");
    state.next = first;
    await load.write(first.length + 4);
    load.fault();
    state.next = [second];
    await load.write(4);
    return troublesOf(await load.judge());
  };
  t.same(await judged([0, 1], 1), []);
  t.ok((await judged([2, 0], 0)).includes("atomicity fail"), "one write has two effects");
  t.same(await judged([0, 0, 3], 1), ["durability unknown"], "three writes, or one thrice");
});

await fullSizeTest("the search for a rate sends no writes side by side", async (t) => {
  const seen = { balance: 0, open: 0, mostOpen: 0, delayMs: 0 };
  const server = createServer((request, response) => {
    if (request.resume().method === "GET") return void response.end(`{"balance":${seen.balance}}`);
    seen.open += 1;
    seen.mostOpen = Math.max(seen.mostOpen, seen.open);
    setTimeout(() => {
      seen.open -= 1;
      seen.balance += 1;
      response.end();
    }, seen.delayMs);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => server.close().closeAllConnections());
  const workload = await loadWorkload("./pay.http", t.testdir({ "pay.http": fileWith(TOTAL) }));
  const { port } = server.address() as AddressInfo;
  const targets = [{ site: "s1", target: { ...endpointOf(port), deployment: { identity: seen } } }];
  const start = async (choosesRate: boolean) => {
    const spec = { ...SPEC, kind: "probe", clients: 0, workload, choosesRate } as const;
    (await workloadOf(t, { spec, targets, ...bench() })).close();
  };
  // Only the first start has a proof, whose writes go side by side.
  await start(false);
  Object.assign(seen, { mostOpen: 0, delayMs: 50 });
  await start(true);
  t.equal(seen.mostOpen, 1);
});

await t.test("a retry that moves the balance twice fails beside its listing", async (t) => {
  for (const times of [0, 1]) {
    const { state, shop } = wallet(1, true);
    const text = fileWith(TOTAL, WRITE.replace("POST", "# @retry\nPOST"));
    const load = await proved(t, shop, text, { skipsPauses: true });
    t.equal(load.purposes.length, 2, "the read is a listing too");
    load.load.phase("fault");
    state.hasKeys = false;
    state.next = [times];
    await load.write(3);
    load.fault();
    const { duplicates, stories } = await load.judge();
    t.match(
      duplicates,
      times === 0 ? /^pass/ : /^fail: \$\.balance has moved by \+13, but .* \+12$/,
    );
    t.equal(stories[0]?.allow?.line, times === 0 ? undefined : "# @allow duplicates $.balance");
  }
});

await t.test("each run starts from its own count, also in another process", async (t) => {
  const { state, shop } = wallet();
  const first = await proved(t, shop, fileWith(TOTAL), {
    skipsPauses: true,
    precedesRestart: true,
  });
  await first.write(3);
  state.balance -= 2;
  t.match((await first.judge()).durability, /^fail: at least 2 of/);
  for (const start of [first.nextRun, first.inOtherProcess]) {
    const next = await start();
    await next.write(3);
    t.match((await next.judge()).durability, /^pass/);
  }
});

await t.test("a cent counts, whatever the step and the balance", async (t) => {
  for (const [step, start] of [
    [500, 0],
    [-0.01, 1e9],
  ] as const)
    for (const cent of [0, 0.01]) {
      const { state, shop } = wallet(step);
      state.balance = start;
      const load = await proved(t, shop, fileWith(TOTAL), { skipsPauses: true });
      await load.write(3);
      state.balance += cent;
      const { durability, stories } = await load.judge();
      t.same(
        [stories.length, durability.startsWith("unknown")],
        [Math.ceil(cent), false],
        `${step}`,
      );
    }
});

await t.test("a total that can no longer be read fails", async (t) => {
  const { state, shop } = wallet();
  const load = await proved(t, shop, fileWith(TOTAL), { skipsPauses: true });
  await load.write(3);
  state.isBroken = true;
  t.match(await load.judge(), { durability: /^unknown/, reads: /^fail: .*no wallet/ });
});

await t.test("the proof refuses a moving number without its line, and a wrong line", async (t) => {
  const prove = (lines: string, step = 1) =>
    proved(t, wallet(step).shop, fileWith(lines), { skipsPauses: true });
  await t.rejects(prove(""), {
    message: /has moved/,
    hint: /Put # @total \$\.balance above the read/,
  });
  await t.rejects(prove("# @total $.balanse"), /\$\.balanse is no number/);
  await t.rejects(prove(TOTAL, 0), /writes do not move \$\.balance by the same step/);
  await t.resolves(prove(`${TOTAL}\n# @expect $.balance >= 0\n# @allow loss $.balance`));
});

await t.test("lines that would have no effect are refused", async (t) => {
  const refused = {
    "# @total balance": /cannot read the total/,
    "# @total $.a $.b": /cannot read the total/,
    "# @total: $.a": /nearly the directive @total/,
    "# total $.a": /nearly the directive @total/,
    "# @allow loss": /needs a time/,
    "# @allow loss 30": /needs a time/,
    '# @allow partial "a': /cannot allow/,
    "# @allow partially": /cannot allow/,
    "# @allow partial orders": /no table or total/,
  };
  for (const [lines, error] of Object.entries(refused))
    t.throws(() => parseRequestFile(fileWith(lines), "/a.http", {}), error, lines);
  const byId = fileWith(TOTAL).replace("/wallet", "/wallet/{{id}}");
  t.throws(() => parseRequestFile(byId, "/a.http", {}), /this read asks for one/);
  const above = fileWith("", WRITE.replace("POST", `${TOTAL}\nPOST`));
  t.throws(() => parseRequestFile(above, "/a.http", {}), /applies only to a read/);
  const text = fileWith(`${TOTAL}\n# @allow loss 30 s a.b, "c d" $["e f"] # why`);
  t.same(
    parseRequestFile(text, "/a.http", {}).reads[0]?.allows?.totals,
    ["a.b", "c d", '$["e f"]'].map((name) => ({ name, kind: "loss", lossMs: 30_000 })),
  );
});
