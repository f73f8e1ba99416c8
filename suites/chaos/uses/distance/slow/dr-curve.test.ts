/** The tables of `limits --with-dr`. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { Findings } from "../../../../../reports/limits/curves.ts";
import { commandHere } from "../../../cli/here.ts";

await t.test("the DR curve has its peak divergence in every format", async (t) => {
  const dir = t.testdir({});
  const flags = "--bed sim --samples 100 --flush 1ms --level 2 --distance 100km --with-dr --json";
  const swept = await commandHere(dir, "limits", ...flags.split(" "));
  const { dr, folder } = JSON.parse(swept.out) as Findings & { folder: string };
  const peak = dr[0]?.peakBlocks;
  t.ok(peak !== undefined && peak > 0, "an asynchronous copy lags");
  const read = (file: string): string => readFileSync(join(folder, file), "utf8");
  t.match(read("limits.csv"), new RegExp(`,peak_divergence_blocks,[^]*\ndr,.*,${peak},{6}\r\n`));
  t.ok(/DR: the pair at one site.*divergent/s.test(read("report.html")));
  const table = async (): Promise<string> => {
    const { out } = await commandHere(dir, "limits", "--from", folder, "--verbose");
    return /^DR: the pair at one site.*?\n\n/ms.exec(out)?.[0] ?? "";
  };
  const shown = await table();
  t.match(shown, new RegExp(`divergent\n.* peak\n.* ${peak}\n`));
  t.notMatch(shown, /.{81}/);

  const earlier = JSON.stringify(JSON.parse(read("sweep.json")), (key, value: unknown) =>
    key === "peakBlocks" ? undefined : value,
  );
  writeFileSync(join(folder, "sweep.json"), earlier);
  t.match(await table(), /divergent\n.* peak\n.* -\n/, "a sweep without the figure opens");
});

await t.test("the writes are read back at the recovery site, also without distance", async (t) => {
  const line =
    "limits --bed sim --samples 100 --flush 1ms --level 2 --distance 0km --with-dr --json";
  const { out } = await commandHere(t.testdir({}), ...line.split(" "));
  t.match((JSON.parse(out) as Findings).dr, [{ incomplete: null, lostWrites: Number }]);
});
