/** Each scenario in the table of promises exists, and accepts the guests that its row names. */
import { readFileSync } from "node:fs";
import t from "tap";
import { onGuest } from "../../../chaos/plan/apply-settings.ts";
import { loadScenario } from "../../../chaos/plan/catalogue.ts";
import { planRun } from "../../../chaos/plan/plan.ts";
import { loadGuest } from "../../../harness/guests/registry.ts";

const header = Buffer.alloc(512);
header.write("QFI\xfb\0\0\0\x03", "latin1");
header.writeBigUInt64BE(2n ** 26n, 24);
const image = String(await loadGuest("./vm.qcow2", t.testdir({ "vm.qcow2": header })));

const GUESTS: Readonly<Record<string, readonly string[]>> = {
  WebAssembly: ["kv", "sqlite"],
  programs: ["postgres", "redis"],
  images: [image],
};

function guestsIn(cell: string): readonly string[] {
  const kinds = cell === "all" ? Object.keys(GUESTS) : cell.split(", ");
  return kinds.flatMap((kind) => GUESTS[kind] ?? [kind]);
}

function plan(name: string, guest: string): void {
  const options = guest === image ? { client: "redis://vm:6379" } : {};
  const scenario = loadScenario(name, undefined, options, guest);
  const configured = { ...scenario, options: { ...scenario.options, ...options } };
  planRun(onGuest(configured, guest), { seed: 1, bed: "local" });
}

await t.test("every promise that is kept has a scenario for each of its guests", async (t) => {
  const page = readFileSync("docs/reference/promises.md", "utf8");
  const [, ...rows] = page.matchAll(/^\| ([^*].*) \| (.+) \| (.+) \|$/gm);
  t.ok(rows.length > 20, "the table was read");
  for (const [, promise, guests = "", shownBy = ""] of rows) {
    if (guests === "none") continue;
    for (const name of shownBy.replaceAll("`", "").split(", ")) {
      for (const guest of guestsIn(guests))
        t.doesNotThrow(() => plan(name, guest), `${promise}: ${name} with ${guest}`);
    }
  }
});

await t.test("control: a missing scenario and an unfit guest are refused", async (t) => {
  t.throws(() => plan("level2/absent", "kv"), /absent/);
  t.throws(() => plan("level3/kill-active", "postgres"), /Level 3/);
});
