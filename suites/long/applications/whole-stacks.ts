/**
 * Runs an application and its database as one guest. The database's own client and `grep` count the
 * rows and files, and the verdict must agree with them.
 */
import { cpSync } from "node:fs";
import { join } from "node:path";
import type { Test } from "tap";
import { operationsOf } from "../../../harness/check/shared/operations.ts";
import { tableOf } from "../../../harness/check/writes/writes.ts";
import { readHistory } from "../../../harness/record/reader.ts";
import { faultline } from "../../support/command.ts";
import { docker } from "../../support/docker.ts";
import { checksOf, latestVerdict, projectIn } from "../../support/stacks.ts";

const START_MS = 600_000;
const FOUR_FAULTS = "./four-faults.yaml";
const APPLICATIONS = [
  {
    name: "wordpress",
    listRows:
      "mariadb -h 127.0.0.1 -u wordpress -pmany-posts wordpress -e 'SELECT post_title FROM wp_posts'",
    uploads: "/var/lib/wordpress/wp-content/uploads",
  },
  {
    name: "gitea",
    listRows: "psql -U gitea -c 'SELECT name FROM issue UNION SELECT name FROM attachment'",
    uploads: "/data/data/attachments",
  },
];

export const WHOLE_STACK_RUNS = APPLICATIONS.flatMap((application) => [
  { ...application, scenario: FOUR_FAULTS, requests: "requests.http" },
  { ...application, scenario: "splitsite/site-loss", requests: "uploads.http" },
]);

/** The ids that a script prints in a member. `in-member` fails on the standby. */
async function idsIn(project: string, member: string, script: string): Promise<Set<string>> {
  const attempts = ["a", "b"].map((host) =>
    docker("exec", `${project}-host-${host}-1`, "in-member", member, "sh", "-c", script),
  );
  return new Set((await Promise.any(attempts)).match(/\b\d{10}\b/g));
}

/**
 * Writes go on during the count. It must include those that were acknowledged before its newest row
 * was sent, and those of the proof.
 */
function acknowledgedBefore(rows: ReadonlySet<string>, cwd: string): readonly string[] {
  const { lines } = readHistory(join(cwd, ".faultline/runs/latest/history.ndjson"));
  const writes = lines.flatMap((line) =>
    line.type === "invoke" && line.f === "write" ? line : [],
  );
  const newestAt = writes.findLast(({ key }) => rows.has(String(key)))?.at ?? 0;
  const acknowledged = new Set(
    lines.flatMap((line) => (line.type === "ok" && line.at < newestAt ? line.op : [])),
  );
  // Ids rise, and the read-back makes writes of its own too.
  const proven = (tableOf(operationsOf(lines))?.ownWrites ?? []).filter(
    ({ id, isAcknowledged }) => isAcknowledged && Number(id) < Number(writes[0]?.key),
  );
  return [
    ...proven.map(({ id }) => id),
    ...writes.filter(({ op }) => acknowledged.has(op)).map(({ key }) => String(key)),
  ];
}

export async function agreesWithCount(
  t: Test,
  cwd: string,
  { name, scenario, requests, listRows, uploads }: (typeof WHOLE_STACK_RUNS)[number],
): Promise<void> {
  cpSync(join("suites/long/applications", FOUR_FAULTS), join(cwd, FOUR_FAULTS));
  const running = faultline(
    `run ${scenario} --guest ./compose.yml --workload ./${requests} --rate 3 --workload-option drainMs=5s`,
    cwd,
  );
  t.teardown(() => running.stop());
  const project = projectIn(await running.prints(/as the project \S+\n/, START_MS));
  const ended = running.ended.then(({ stdout, stderr }) => t.comment(stderr, stdout));
  await Promise.race([running.prints(/reading back/, START_MS), ended]);
  const rows = await idsIn(project, "db", listRows);
  const files =
    requests === "uploads.http" ? await idsIn(project, name, `grep -rh Note ${uploads}`) : null;
  await ended;
  const acknowledged = acknowledgedBefore(rows, cwd);
  const withoutRow = acknowledged.filter((id) => !rows.has(id));
  const withoutFile = acknowledged.filter((id) => files?.has(id) === false);
  const verdict = latestVerdict(cwd);
  t.ok(acknowledged.length > 0, `the count covers ${acknowledged.length} writes`);
  t.same(withoutRow, [], "each has its row");
  t.equal(verdict.lost.acknowledged, withoutFile.length, `${withoutFile.length} lack their file`);
  const expected = withoutFile.length === 0 ? "pass" : "fail";
  t.match(checksOf(verdict)["durability"], new RegExp(`^${expected}`), "durability");
  t.equal(verdict.verdict, expected, "the verdict");
}
