/** A whole stack in a live cluster, seen by a client outside Docker. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { ClusterStatus } from "../../../chaos/uses/cluster/control/control.ts";
import { docker, skipWithoutDocker as skip } from "../../support/docker.ts";
import { processesWith } from "../../support/native.ts";
import {
  copyOfGallery,
  edit,
  eventually,
  type ProtectedStack,
  withProtected,
  writeThrough,
} from "../../support/protected-stack.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(options.timeout);
const FRONT = "http://127.0.0.1:18081";

async function statesOf(stack: ProtectedStack): Promise<string> {
  const [vm] = (JSON.parse(await stack.faultline("status --json")) as ClusterStatus).vms ?? [];
  return String(vm?.members?.map(({ name, state }) => `${name} ${state}`).sort());
}

await t.test("a stack keeps its ports and data through two failovers", options, (t) => {
  const folder = copyOfGallery(t);
  const marker = `member-of-${process.pid}`;
  edit(folder, "compose.yml", "/worker.cjs]", `/worker.cjs, ${marker}]`);
  const ids: string[] = [];
  const sign = async (row: number): Promise<void> => {
    const reply = await fetch(`${FRONT}/entries`, {
      method: "POST",
      body: `{"name": "row${row}"}`,
      signal: AbortSignal.timeout(5_000),
    });
    if (!reply.ok) throw new Error(await reply.text());
    ids.push(((await reply.json()) as { id: string }).id);
  };
  const use = async (stack: ProtectedStack): Promise<void> => {
    t.notMatch(readFileSync(join(folder, "faultline.yml"), "utf8"), /open-sesame|cache-word/);
    await stack.up();
    const first = await stack.redundant();
    const before = processesWith(marker);
    t.not(before.length, 0);
    // The container stays, so only the end of the host's own process can end the members.
    await writeThrough(sign, () => stack.faultline("fault kill-host --on active"));
    t.same(
      processesWith(marker).filter((pid) => before.includes(pid)),
      [],
      "no member outlives its host",
    );
    await stack.faultline("heal");
    const second = await stack.redundant();
    await writeThrough(sign, () => stack.compose(`kill host-${second}`));
    const statuses = await Promise.all(
      ids.map(async (id) => (await fetch(`${FRONT}/entries/${id}`)).status),
    );
    t.same([...new Set(statuses)], [200], `all three stores have each of ${ids.length} entries`);
    t.ok(
      Number(await (await fetch(`${FRONT}/count`)).text()) >= ids.length,
      "the worker shares the volume",
    );
    const app = `http://127.0.0.1:${await stack.port("switch-a", 7_400)}`;
    t.equal((await fetch(`${app}/count`)).status, 404, "the other published 8080 leads to app");
    t.equal(
      await statesOf(stack),
      "app running,cache running,db healthy,front running,migrate completed,worker running",
    );
    // A slow boot's progress event repeats the last line, in quotes.
    t.same(
      (await stack.compose("logs host-a host-b")).match(/(?<=[^"]migrate \| )\w*/g),
      ["SET", "CREATE", "CREATE", "CREATE", "CREATE"],
      "the job ran once",
    );

    for (const member of ["worker", "app"])
      await stack.inMember(first, member, "kill 1").catch(String);
    await eventually(async () => /app exited.*worker running/.test(await statesOf(stack)));
    t.match(await stack.compose(`logs host-${first}`), '"member":"worker","state":"restarting"');
    t.match(await stack.faultline("status"), /ALERT member-down\s+app exited \(status 143\)/);
    t.notMatch(await docker("inspect", `${stack.name}-host-a-1`), /open-sesame|cache-word/);
  };
  edit(folder, "compose.yml", `\${PORT:-8080}`, "18081");
  return withProtected(t, folder, use, "--guest ./compose.yml --workload ./requests.http");
});
