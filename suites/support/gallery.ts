/** Runs the gallery of docs/guides/bugs-found.md: each weakness is found, each control passes. */
import { existsSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import type { Test } from "tap";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { packageRoot } from "../../harness/support/package-paths.ts";
import { needsMount } from "./native.ts";
import { BIN, needs, problemsOf, userProject } from "./servers.ts";

interface Expected {
  /** The check that shows the weakness. */
  readonly finding: { readonly name: string; readonly verdict: string; readonly why?: RegExp };
  /** A check that fails instead, if the weakness shows before `finding` can be judged. */
  readonly earlier?: { readonly name: string; readonly verdict: "fail"; readonly why: RegExp };
  /** For a bug: the program, a version that has it, and one that does not. */
  readonly versions?: readonly [program: string, weak: string, sound: string];
  readonly tier?: "long";
}

const PATH = process.env["PATH"] ?? "";
const LOST = { name: "durability", verdict: "fail", why: /lost/ };
const CURRENT_NATS = ["nats-server", "2.15.3", "2.15.3"] as const;

/** In the order of the page's rows. */
const EXPECTED: readonly Expected[] = [
  { finding: LOST, versions: ["etcd", "3.4.16", "3.4.23"] },
  {
    finding: { name: "divergence", verdict: "fail", why: /^c has diverged/ },
    versions: ["etcd", "3.7.5", "3.7.5"],
    tier: "long",
  },
  { finding: LOST },
  { finding: { name: "durability", verdict: "pass", why: /^violated as expected/ } },
  { finding: LOST },
  { finding: { name: "bank", verdict: "fail" } },
  { finding: { name: "isolation", verdict: "fail", why: /^G2-item/ } },
  { finding: LOST },
  {
    finding: { name: "divergence", verdict: "fail" },
    versions: ["nats-server", "2.12.1", "2.15.3"],
    tier: "long",
  },
  { finding: LOST, versions: ["nats-server", "2.10.22", "2.10.23"], tier: "long" },
  {
    finding: { name: "divergence", verdict: "fail", why: /^c has diverged/ },
    versions: CURRENT_NATS,
    tier: "long",
  },
  {
    finding: { name: "catch-up", verdict: "fail" },
    // A replica that lags far is not in sync, and only those that are get compared.
    earlier: { name: "convergence", verdict: "fail", why: /redundant within/ },
    versions: CURRENT_NATS,
    tier: "long",
  },
  { finding: LOST },
  { finding: { name: "linearizability", verdict: "fail" }, tier: "long" },
];

const guide = readFileSync(join(packageRoot(), "docs/guides/bugs-found.md"), "utf8");
const rows = guide
  .slice(guide.indexOf("\n## Gallery\n"))
  .split("\n")
  .flatMap((line) => {
    const [, title = "", found, control] =
      /^\| (.*) \| `(.*)` \| (?:`(.*)`|.*) \|$/.exec(line) ?? [];
    return found?.includes("/") === true ? { title, found, control: control ?? found } : [];
  });

/** A PATH on which this version of a program comes first. */
export async function pathWith(program: string, version: string): Promise<string | undefined> {
  for (const folder of PATH.split(delimiter).filter((it) => existsSync(join(it, program)))) {
    const { stdout } = await execa(join(folder, program), ["--version"], { reject: false });
    if (/\d+(\.\d+)+/.exec(stdout)?.[0] === version) return [folder, PATH].join(delimiter);
  }
  return undefined;
}

export async function runGallery(t: Test, words: string, path = PATH): Promise<VerdictDocument> {
  const command = ["-u", "NODE_OPTIONS", `PATH=${path}`, process.execPath, BIN, "run"];
  const { stdout, stderr } = await execa("env", [...command, ...words.split(" "), "--json"], {
    cwd: userProject(t),
    reject: false,
    timeout: 290_000,
  });
  if (stdout === "") throw new Error(`no result: ${stderr}`);
  return JSON.parse(stdout) as VerdictDocument;
}

async function setting(words: string, program?: string, version = "") {
  const [system = ""] = words.split("/");
  const path = program === undefined ? PATH : await pathWith(program, version);
  const mayBeMissing = process.env["FAULTLINE_REQUIRE_TOOLS"] !== "1";
  const skip = path === undefined && mayBeMissing && `${program} ${version} is not on PATH`;
  const options = { timeout: 300_000, skip: skip || needs(system).skip || needsMount().skip };
  return { options, path: path ?? "" };
}

export async function testGallery(
  t: Test,
  chosen: "slow" | "long",
  scenarios = /./,
): Promise<void> {
  t.equal(rows.length, EXPECTED.length, "every row has a finding");
  const tests: Promise<unknown>[] = [];
  for (const [index, { finding, earlier, versions, tier = "slow" }] of EXPECTED.entries()) {
    const { title = "", found = "", control = "" } = rows[index] ?? {};
    if (tier !== chosen || !scenarios.test(found)) continue;
    const weak = await setting(found, versions?.[0], versions?.[1]);
    const sound = await setting(control, versions?.[0], versions?.[2]);
    const checkIn = ({ checks, broken }: VerdictDocument): unknown =>
      broken ?? checks.find(({ name }) => name === finding.name) ?? checks[0];
    tests.push(
      t.test(title, weak.options, async (t) => {
        const verdict = await runGallery(t, found, weak.path);
        const early = verdict.checks.find(({ name }) => name === earlier?.name);
        const problems = problemsOf(verdict);
        if (problems.length === 1 && early?.verdict === "fail") t.match(problems, [earlier]);
        else t.match(checkIn(verdict), finding, "the finding", { checks: verdict.checks });
      }),
      t.test(`its control passes: ${control}`, sound.options, async (t) => {
        const verdict = await runGallery(t, control, sound.path);
        t.same(problemsOf(verdict), []);
        t.match(checkIn(verdict), { verdict: "pass", why: /^(?!violated)/ });
      }),
    );
  }
  await Promise.all(tests);
  t.not(tests.length, 0, "some row was selected");
}
