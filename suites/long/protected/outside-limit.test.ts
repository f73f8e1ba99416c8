/** A client outside Faultline times an application on a live cluster, at the limit of `limits`. */
import { quantile } from "simple-statistics";
import t from "tap";
import type { ClusterStatus } from "../../../chaos/uses/cluster/control/control.ts";
import { faultline } from "../../support/command.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import {
  copyOfGuestbook,
  edit,
  eventually,
  type ProtectedStack,
  withProtected,
} from "../../support/protected-stack.ts";

const options = { skip, timeout: 900_000 };
t.setTimeout(options.timeout);

const BOUND_MS = 500;
/** The p95 is the median of the slow tenth, which a few busy seconds must not decide. */
const SAMPLES = 400;
const LINE = `limits --guest ./compose.yml#db --workload ./requests.http --distance 150mi --objective requestp95<${BOUND_MS}ms`;
/** Every tenth write takes 20 more statements, as with a cache miss. */
const WITH_MISSES = `let writes = 0;
async function withMisses(request) {
  const more = request.method === "POST" && ++writes % 10 === 0 ? 20 : 0;
  for (let sent = 0; sent < more; sent += 1) await handle({ method: "GET", url: "/entries/1" });
  return handle(request);
}
createServer(`;

async function p95AfterFailover(stack: ProtectedStack, miles: number): Promise<number> {
  stack.env["FAULTLINE_DISTANCE"] = `${miles}mi`;
  await stack.up();
  if ((await stack.redundant()) === "a") {
    await stack.compose("kill host-a");
    await eventually(
      async () =>
        (JSON.parse(await stack.faultline("status --json")) as ClusterStatus).vms?.[0]?.active ===
        "b",
    );
    await stack.up();
  }
  await eventually(async () => (await stack.redundant()) === "b");
  const entries = `http://127.0.0.1:${await stack.port("app", 8_080)}/entries`;
  const sign = async (): Promise<number> => {
    const began = performance.now();
    const response = await fetch(entries, { method: "POST", body: '{"name": "Ada"}' });
    const body = await response.text();
    if (!response.ok) throw new Error(body);
    return performance.now() - began;
  };
  await eventually(sign);
  const timesMs: number[] = [];
  while (timesMs.length < SAMPLES) timesMs.push(await sign());
  return quantile(timesMs, 0.95);
}

await t.test(
  "the objective is met at the limit, and missed at 1.5 times it",
  options,
  async (t) => {
    const folder = copyOfGuestbook(t);
    edit(folder, "app.mjs", "await handle(request)", "await withMisses(request)");
    edit(folder, "app.mjs", "createServer(", WITH_MISSES);
    const { stdout, stderr } = await faultline(LINE, folder).ended;
    t.comment(stdout, stderr);
    const miles = Number(/^limit .* (\d+) miles$/m.exec(stdout)?.[1]);
    await withProtected(t, folder, async (stack) => {
      for (const times of [1, 1.5]) {
        const ms = await p95AfterFailover(stack, times * miles);
        t.equal(ms < BOUND_MS, times === 1, `p95 at ${times * miles} miles: ${ms.toFixed(0)} ms`);
      }
    });
  },
);
