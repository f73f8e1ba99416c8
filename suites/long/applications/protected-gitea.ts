/** Runs Gitea with its database protected, beside a client that knows nothing of Faultline. */
import type { Test } from "tap";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { faultline } from "../../support/command.ts";
import { docker } from "../../support/docker.ts";
import { edit } from "../../support/protected-stack.ts";
import { inProject, latestVerdict, projectIn } from "../../support/stacks.ts";

const RUN = "run level2/kill-active --guest ./compose.yml#db --workload ./requests.http";
const START_MS = 600_000;
const PERIOD_MS = 500;

/** Opens issues on a timetable until `isOver`, and returns the time of each acknowledgement. */
async function openIssues(address: string, isOver: () => boolean): Promise<readonly number[]> {
  let authorization = `Basic ${btoa("maintainer:open-issues")}`;
  const post = async (path: string, body: object): Promise<Response> =>
    fetch(`http://${address}:3000/api/v1/${path}`, {
      method: "POST",
      headers: { authorization, "content-type": "application/json" },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(2_000 + 20_000 * Number(!path.endsWith("issues"))),
    });
  const token = await post("users/maintainer/tokens", { name: "outside", scopes: ["all"] });
  authorization = `token ${((await token.json()) as { sha1: string }).sha1}`;
  await post("user/repos", { name: "outside" });
  const acknowledged: number[] = [];
  for (; !isOver(); await pause(PERIOD_MS)) {
    void post("repos/maintainer/outside/issues", { title: "From outside" })
      .then((reply) => reply.json() as Promise<{ number?: number }>)
      .then(({ number }) => number && acknowledged.push(performance.now()))
      .catch(() => undefined);
  }
  return acknowledged;
}

export async function measuresGitea(t: Test, cwd: string): Promise<void> {
  const running = faultline(`${RUN} --rate 2`, cwd);
  t.teardown(() => running.stop());
  const project = projectIn(await running.prints(/as the project \S+\n/, START_MS));
  await running.prints(/the cluster is redundant/, START_MS);
  const format = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}";
  const address = await docker("inspect", "--format", format, `${project}-gitea`);
  const measured = running.prints(/converge|not steady/, START_MS);
  let isOver = false;
  const writing = openIssues(address, () => isOver);
  await measured.finally(() => {
    isOver = true;
  });
  const times = await writing;
  const gapMs = Math.max(...times.slice(1).map((at, index) => at - (times[index] ?? at)));
  const { exitCode, stdout, stderr } = await running.ended;
  t.comment(stdout, `The outside client's longest gap: ${gapMs.toFixed(0)} ms`);
  t.equal(exitCode, 0, "exit status", { stderr });
  const { recovery, lost } = latestVerdict(cwd);
  const { measuredMs, resolutionMs, replies } = recovery[0] ?? {};
  // Each client may miss either end of the outage by its own period.
  const withinMs = Number(resolutionMs) + PERIOD_MS;
  t.ok(Math.abs(gapMs - Number(measuredMs)) <= withinMs, `the gap is ${measuredMs} ± ${withinMs}`);
  t.strictSame(lost, { acknowledged: 0, oldestMs: null });
  t.match(
    replies?.filter(({ isMisleading }) => isMisleading),
    [{ status: "401" }],
  );
}

export async function losesGiteasWrites(t: Test, cwd: string): Promise<void> {
  const image = "image: faultline-applications/postgres";
  edit(cwd, "compose.yml", image, `${image}\n    command: -c fsync=off`);
  const { status, out } = await inProject(cwd, `${RUN} --workload-option drainMs=5s`);
  t.comment(out);
  t.equal(status, 1, "exit status");
}
