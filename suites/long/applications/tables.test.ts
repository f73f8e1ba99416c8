/**
 * Runs Faultline on the compose files of third-party applications, with no tuning flag. Each must
 * pass its whole table, in which a cell is one fault on one service, except for a weakness that was
 * confirmed without Faultline. Each also has a control: one changed setting (control.yml) with
 * which one cell must lose writes.
 */

import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { QUICK_FAULTS, SLOW_FAULTS } from "../../../harness/record/cells.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { docker, skipWithoutDocker } from "../../support/docker.ts";
import { inProject, latestVerdict } from "../../support/stacks.ts";
import { losesGiteasWrites, measuresGitea } from "./protected-gitea.ts";
import { protectsMiniflux } from "./protected-miniflux.ts";
import { failsUntilRemedied, UNSYNCED_STACKS } from "./unsynced-stacks.ts";
import { agreesWithCount, WHOLE_STACK_RUNS } from "./whole-stacks.ts";

const FOLDER = "suites/long/applications";
const IMAGES = ["postgres", "mariadb", "rabbitmq", "miniflux", "wordpress", "gitea", "celery"];
/**
 * `cells` counts the cells of the five quick columns, which every service has. `weak` names those
 * that must lose writes, as docs/guides/bugs-found.md explains.
 */
const APPLICATIONS = [
  { name: "miniflux", cells: 10, control: "crash/db" },
  { name: "wordpress", cells: 10, control: "crash/db" },
  { name: "gitea", cells: 10, control: "crash/db" },
  { name: "celery", cells: 15, control: "restart/worker", weak: ["full/flower", "full/worker"] },
];
/** Each of Celery's cells watches 70 s for a job's late copy, so its table takes over half an hour. */
const TIMEOUT_MS = 3_600_000;

const archive = process.env["FAULTLINE_APPLICATIONS"];
const skip = skipWithoutDocker || (archive === undefined && "needs .ci/fetch-applications");
const options = { skip, timeout: TIMEOUT_MS };
t.setTimeout(3 * TIMEOUT_MS);

function copyOf(t: Test, name: string): string {
  const folder = t.testdir();
  cpSync(join(FOLDER, name), folder, { recursive: true });
  return folder;
}

await t.test("the images build", { ...options }, async (t) => {
  const path = "ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
  await docker("import", "--change", path, archive ?? "", "faultline-applications/root");
  for (const image of [...IMAGES, ...UNSYNCED_STACKS.map(({ name }) => name)]) {
    const tag = `faultline-applications/${image}`;
    t.ok(await docker("build", "-q", "--target", image, "-t", tag, join(FOLDER, "images")), image);
  }
  t.comment(`Docker Engine ${await docker("version", "--format", "{{.Server.Version}}")}`);
});

for (const { name, cells, control, weak = [] } of APPLICATIONS) {
  await t.test(`${name} passes its table`, { ...options }, async (t) => {
    const folder = copyOf(t, name);
    const ended = await inProject(folder, "run --system compose.yml --workload ./requests.http");
    t.comment(ended.out);
    t.equal(ended.status, weak.length === 0 ? 0 : 1, "exit status", { err: ended.err });
    const text = readFileSync(join(folder, ".faultline/summary.json"), "utf8");
    const { runs } = JSON.parse(text) as RunSummary;
    const passed = runs.filter(({ verdict }) => verdict.verdict === "pass");
    const failed = runs.flatMap(({ verdict }) => (verdict.verdict === "fail" ? verdict : []));
    t.same(failed.map(({ scenario }) => scenario).toSorted(), weak, "cells that fail");
    for (const { scenario, lost } of failed) t.ok(lost.acknowledged > 0, `${scenario} lost writes`);
    const names = [...new Set(passed.map(({ verdict }) => verdict.scenario))];
    const inColumn = (fault: string) => names.filter((cell) => cell.startsWith(`${fault}/`));
    t.equal(QUICK_FAULTS.flatMap(inColumn).length, cells, "quick cells that pass");
    for (const fault of SLOW_FAULTS) t.not(inColumn(fault).length, 0, `${fault} passes somewhere`);
  });

  await t.test(`${name} loses writes in ${control} with its control`, { ...options }, async (t) => {
    const folder = copyOf(t, name);
    const command = `run ${control} --system compose.yml,control.yml --workload ./requests.http --workload-option drainMs=20s`;
    const ended = await inProject(folder, command);
    t.equal(ended.status, 1, "exit status", { out: ended.out, err: ended.err });
    const { acknowledged } = latestVerdict(folder).lost;
    t.ok(acknowledged > 0, `${acknowledged} acknowledged writes lost`);
  });
}

await t.test(
  "Miniflux goes on working when a host of its database is killed",
  { ...options },
  (t) => protectsMiniflux(t, copyOf(t, "miniflux")),
);

await t.test("Gitea's downtime on the pair is what an outside client sees", { ...options }, (t) =>
  measuresGitea(t, copyOf(t, "gitea")),
);

await t.test("Gitea on the pair fails with fsync=off", { ...options }, (t) =>
  losesGiteasWrites(t, copyOf(t, "gitea")),
);

await t.test("Miniflux passes with its database at Level 3", { ...options }, async (t) => {
  const folder = copyOf(t, "miniflux");
  const line = "run level3/kill-active --guest ./compose.yml#db --workload ./requests.http";
  const { status, out, err } = await inProject(folder, line);
  t.comment(err, out);
  t.equal(status, 0, "exit status");
  t.match(latestVerdict(folder), { level: 3, operations: { fail: 0, info: 0 } });
});

for (const run of WHOLE_STACK_RUNS) {
  await t.test(`all of ${run.name} with ${run.requests} in ${run.scenario}`, { ...options }, (t) =>
    agreesWithCount(t, copyOf(t, run.name), run),
  );
}

for (const { name, cause } of UNSYNCED_STACKS) {
  await t.test(`${name} loses unsynced writes, and passes with its remedy`, { ...options }, (t) =>
    failsUntilRemedied(t, copyOf(t, name), cause),
  );
}
