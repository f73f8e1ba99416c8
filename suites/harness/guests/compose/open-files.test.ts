/** A member's limit of open files. */
import t from "tap";
import { openFilesOf } from "../../../../harness/guests/compose/prepare/open-files.ts";

const limits = (soft: number, hard: number): string =>
  `Max processes  unlimited  unlimited  processes\nMax open files  ${soft}  ${hard}  files\n`;

await t.test("it is the engine's, as far as the host and a kernel allow", async (t) => {
  const of = (soft: number, hard: number, ofHost: number) =>
    openFilesOf(limits(soft, hard), limits(ofHost, ofHost))["nofile"];
  t.same(of(1_024, 524_288, 524_288), { soft: 1_024, hard: 524_288 });
  t.same(of(2 ** 20, 2 ** 20, 600_000), { soft: 600_000, hard: 600_000 });
  t.same(of(2 ** 30, 2 ** 30, 2 ** 30), { soft: 2 ** 20, hard: 2 ** 20 });
  t.same(openFilesOf("", limits(1, 1)), {});
});
