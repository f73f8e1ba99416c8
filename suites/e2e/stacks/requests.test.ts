/**
 * A request file (`.http`) writes to an application and reads the writes back. Request files find
 * three classic bugs on a real Docker engine, and pass once each is fixed.
 */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { problemsOf } from "../../support/servers.ts";
import { fullSizeTest } from "../../support/size.ts";
import { allText, checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

t.setTimeout(900_000);
const options = { skip, timeout: 600_000 };
const SHOP = "docs/examples/shop";
const ORDERS = "suites/e2e/stacks/files/orders";
const RUN = "run any/restart-primary --rate 5 --client-timeout 10s --deadline 90s";

/** Runs a copy with the bug beside a copy without it. Only the first waits for missing writes. */
async function runBoth(
  t: Test,
  sample: string,
  flags: string,
  prepare: (dir: string, isFixed: boolean) => void,
) {
  const root = t.testdir({});
  const run = async (isFixed: boolean) => {
    const dir = join(root, isFixed ? "fixed" : "faulty");
    cpSync(join(packageRoot(), sample), dir, { recursive: true });
    prepare(dir, isFixed);
    const drain = `--workload-option drainMs=${isFixed ? 60 : 5}s`;
    const ended = await inProject(dir, `${RUN} ${flags} ${drain} --max-lost-writes 0`);
    const verdict = latestVerdict(dir);
    return {
      ...ended,
      dir,
      lost: verdict.lost.acknowledged,
      checks: checksOf(verdict),
      problems: problemsOf(verdict),
    };
  };
  const [faulty, fixed] = await Promise.all([run(false), run(true)]);
  t.same(fixed.problems, [], fixed.out);
  return [faulty, fixed] as const;
}

function setFixed(dir: string, isFixed: boolean): void {
  writeFileSync(join(dir, "app.env"), isFixed ? "FIXED=1\n" : "");
  writeFileSync(join(dir, ".env"), "LOGIN_WORDS=plum-tree-harbour\n");
}

await t.test(
  "the example shop loses orders until it waits for its database",
  options,
  async (t) => {
    const flags = "--system compose.yml --option primary=db --workload ./requests.http";
    const [faulty, fixed] = await runBoth(t, SHOP, flags, (dir, isFixed) => {
      const [path, bug] = [join(dir, "shop.mjs"), "stored.catch(() => undefined);"];
      if (isFixed) writeFileSync(path, readFileSync(path, "utf8").replace(bug, "await stored;"));
    });
    t.match(faulty, { status: 1, checks: { durability: /^fail/, gates: /^fail/ } }, faulty.out);
    t.match(faulty.out, new RegExp(`lost writes +${faulty.lost} `));
    t.match(fixed, { lost: 0, checks: { durability: /^pass/, duplicates: /^pass/ } }, fixed.out);
    const checked = await inProject(faulty.dir, "check .faultline/runs/latest --json");
    t.match(JSON.parse(checked.out), { verdict: "fail", stored: { isSame: true } });

    writeFileSync(
      join(fixed.dir, "local.http"),
      "# From an editor\nGET http://localhost:8081/orders",
    );
    const refused = await inProject(fixed.dir, `${RUN} ${flags.replace("requests", "local")}`);
    t.match(refused, { status: 4, err: /local.http:2: no service publishes localhost/ });
  },
);

await fullSizeTest(
  "a worker that acknowledges a job before doing it loses jobs",
  options,
  async (t) => {
    const flags = "--system queue.yml --option primary=worker --workload ./queue.http";
    const [faulty, fixed] = await runBoth(t, ORDERS, flags, setFixed);
    t.match(
      faulty,
      { status: 1, checks: { durability: /^fail/, duplicates: /^pass/ } },
      faulty.out,
    );
    t.match(fixed, { lost: 0, checks: { durability: /^pass/ } }, fixed.out);
    const written = faulty.out + faulty.err + allText(join(faulty.dir, ".faultline"));
    t.match(written, "login with [secret] gives [secret]");
    t.notMatch(written, /plum-tree|token-[\da-f]{8}/);
  },
);

await fullSizeTest(
  "a client that retries without an idempotency key duplicates",
  options,
  async (t) => {
    const flags = "--system retry.yml --option primary=orders --workload ./retry.http";
    const [faulty, fixed] = await runBoth(t, ORDERS, flags, setFixed);
    t.match(faulty, { status: 1, lost: 0, checks: { duplicates: /^fail.* 2 times/ } }, faulty.out);
    t.match(fixed, { checks: { duplicates: /^pass/ } }, fixed.out);
  },
);
