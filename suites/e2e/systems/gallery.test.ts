/** Runs the commands of docs/guides/gallery.md: each weakness is found, and each control passes. */
import { existsSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import t, { type Test } from "tap";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { needsMount } from "../../support/native.ts";
import { BIN, needs, problemsOf, userProject } from "../../support/servers.ts";

t.setTimeout(600_000);
// These runs mostly wait, and none of their times is asserted.
t.jobs = 3;

const PATH = process.env["PATH"] ?? "";
const LOST = { name: "durability", verdict: "fail", why: /lost/ };

/** The check that shows each row's weakness. */
const FINDINGS = [
  LOST,
  LOST,
  { name: "durability", verdict: "pass", why: /^violated as expected/ },
  LOST,
  { name: "bank", verdict: "fail" },
  { name: "isolation", verdict: "fail", why: /^G2-item/ },
] as const;

const rows = readFileSync(join(packageRoot(), "docs/guides/gallery.md"), "utf8")
  .split("\n")
  .flatMap((line) => {
    const [, title = "", found, control] =
      /^\| (.*) \| `(.*)` \| (?:`(.*)`|.*) \|$/.exec(line) ?? [];
    return found?.includes("/") === true ? { title, found, control: control ?? found } : [];
  });

/** A PATH on which this version of etcd comes first. */
async function pathWithEtcd(version: string): Promise<string | undefined> {
  for (const folder of PATH.split(delimiter).filter((it) => existsSync(join(it, "etcd")))) {
    const { stdout } = await execa(join(folder, "etcd"), ["--version"], { reject: false });
    if (stdout.includes(`Version: ${version}\n`)) return [folder, PATH].join(delimiter);
  }
  return undefined;
}

async function run(t: Test, words: string, path = PATH): Promise<VerdictDocument> {
  const command = ["-u", "NODE_OPTIONS", `PATH=${path}`, process.execPath, BIN, "run"];
  const { stdout, stderr } = await execa("env", [...command, ...words.split(" "), "--json"], {
    cwd: userProject(t),
    reject: false,
    timeout: 170_000,
  });
  if (stdout === "") throw new Error(`no result: ${stderr}`);
  return JSON.parse(stdout) as VerdictDocument;
}

const etcds = { "3.4.16": await pathWithEtcd("3.4.16"), "3.4.23": await pathWithEtcd("3.4.23") };

function setting(words: string, version: keyof typeof etcds) {
  const [system = ""] = words.split("/");
  const isMissing = system === "etcd" && etcds[version] === undefined;
  const mayBeMissing = process.env["FAULTLINE_REQUIRE_TOOLS"] !== "1";
  const skip = isMissing && mayBeMissing && `etcd ${version} is not on PATH`;
  return {
    options: { ...needs(system), skip: skip || needs(system).skip || needsMount().skip },
    path: system === "etcd" ? (etcds[version] ?? "") : PATH,
  };
}

t.equal(rows.length, FINDINGS.length, "every row has a finding");
await Promise.all(
  rows.flatMap(({ title, found, control }, index) => {
    const [weak, sound] = [setting(found, "3.4.16"), setting(control, "3.4.23")];
    const finding = FINDINGS[index];
    const checkIn = ({ checks, broken }: VerdictDocument): unknown =>
      broken ?? checks.find(({ name }) => name === finding?.name) ?? checks[0];
    return [
      t.test(title, weak.options, async (t) => {
        t.match(checkIn(await run(t, found, weak.path)), finding);
      }),
      t.test(`its control passes: ${control}`, sound.options, async (t) => {
        const verdict = await run(t, control, sound.path);
        t.same(problemsOf(verdict), []);
        t.match(checkIn(verdict), { verdict: "pass", why: /^(?!violated)/ });
      }),
    ];
  }),
);
