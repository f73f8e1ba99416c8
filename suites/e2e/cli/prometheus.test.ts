/** A real Prometheus monitors a live cluster with the files of docs/guides/monitoring.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t, { type Test } from "tap";
import { ClusterClient } from "../../../chaos/uses/cluster/client.ts";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { background, waitFor } from "../../support/command.ts";
import { freePort } from "../../support/guest.ts";
import { yamlInGuide } from "../../support/guide-yaml.ts";
import { cwd, start, up } from "./by-hand.ts";

const GUIDE = "docs/guides/monitoring.md";
const isRequired = process.env["FAULTLINE_REQUIRE_TOOLS"] === "1";
const { failed } = await execa("promtool", ["--version"], { reject: isRequired });
const skip = failed && "needs prometheus and promtool";

/** Polls a page until it has this text, and returns the page. */
function pageWith(url: string, text: string): Promise<string> {
  let page = "";
  const read = async (): Promise<string | null> => {
    await pause(200);
    page = await fetch(url).then((reply) => reply.text(), String);
    return page.includes(text) ? page : null;
  };
  return waitFor(read, () => `${text} in:\n${page}`);
}

/** Runs the guide's command on its files. Only the ports differ. */
async function startPrometheus(t: Test, port: number, server: string): Promise<void> {
  for (const name of ["prometheus.yml", "faultline-rules.yml"])
    writeFileSync(
      join(cwd, name),
      yamlInGuide("monitoring.md", `# ${name}`).replace("6390", String(port)),
    );
  const checked = await execa("promtool", ["check", "config", "prometheus.yml"], { cwd });
  t.match(checked.stdout, "4 rules found");
  const [command = ""] = /^prometheus .*/m.exec(readFileSync(GUIDE, "utf8")) ?? [];
  const [program = "", ...flags] = command.replace("127.0.0.1:9090", server).split(" ");
  const prometheus = background(program, flags, cwd);
  t.teardown(() => prometheus.stop());
}

await t.test("the guide's rules fire", { skip, timeout: 240_000 }, async (t) => {
  const port = await freePort();
  await up(t, "watched", "--console", String(port), "--failure-timeout", "2s", "--dr", "20ms");
  const client = new ClusterClient(join(cwd, ".faultline"), "watched");
  const metrics = `http://127.0.0.1:${port}/metrics`;
  const health = `http://127.0.0.1:${port}/healthz`;
  const server = `127.0.0.1:${port + 1}`;
  const query = (expression: string): string =>
    `http://${server}/api/v1/query?query=${encodeURIComponent(expression)}`;
  const inject = (fault: string) =>
    client.ask("fault", { fields: { fault, on: "active" }, forMs: null });
  await startPrometheus(t, port, server);

  await client.ask("operator", { host: "active", fields: { operator: "switch-over" } });
  const input = await pageWith(metrics, 'faultline_planned_moves_total{vm="vm1"} 1');
  t.match(input, 'faultline_failovers_total{vm="vm1"} 0');
  await t.resolves(execa("promtool", ["check", "metrics"], { input }));
  const [, token = ""] = String(await client.ask("console", {})).split("#token=");
  for (const secret of [token, client.file.secret, cwd]) t.notOk(input.includes(secret));
  t.equal((await fetch(metrics, { method: "POST" })).status, 405);
  await pageWith(query("faultline_vm_redundant == 1 unless on () ALERTS"), "vm1");
  t.equal((await fetch(health)).status, 200);

  await client.ask("fault", { fields: { fault: "kill-quorum", on: "q1" }, forMs: 4_000 });
  await pageWith(metrics, 'faultline_vm_redundant{vm="vm1"} 0');
  await pageWith(metrics, 'faultline_vm_redundant{vm="vm1"} 1');

  await start("fault", "jam-link", "--on", "standby", "--channels", "lan");
  await pageWith(metrics, 'faultline_vm_redundant{vm="vm1"} 0');
  t.match(
    (await start("status")).stdout,
    /a +in sync.*vm1 .* not redundant.*redundancy +degraded/s,
  );
  await client.ask("heal", { id: null });
  await pageWith(metrics, 'faultline_vm_redundant{vm="vm1"} 1');

  await pageWith(metrics, 'faultline_dr_replicating{vm="vm1"} 1');
  const fields = { fault: "lose-site", on: "recovery" };
  const { id } = await client.ask("fault", { fields, forMs: null });
  await inject("kill-host");
  await pageWith(query('ALERTS{alertstate="firing"}'), "FaultlineRecoveryCopyStale");
  await client.ask("heal", { id });
  await pageWith(query('ALERTS{alertstate="firing"}'), "FaultlineNotRedundant");
  const after = await pageWith(metrics, 'faultline_failovers_total{vm="vm1"} 1');
  t.match(after, 'faultline_host_state{vm="vm1",host="b",state="down"} 1');
  t.notMatch(after, 'host="b",component=', "a dead host's last report is not shown");
  t.match(after, /^faultline_divergence_blocks\{vm="vm1"\} \d/m);
  t.match(after, /^faultline_probe_latency_seconds_count\{.*\} [1-9]/m);

  await inject("crash-guest");
  const isOver = async (): Promise<boolean> =>
    (await client.ask("status", {})).faults.at(-1)?.state === "healed";
  t.ok(await waitFor(isOver), "a guest's crash needs no heal");
  await pageWith(metrics, 'faultline_dr_replicating{vm="vm1"} 1');
  await client.ask("fault", { fields: { fault: "kill-host", on: "a" }, forMs: null });
  t.equal((await fetch(health)).status, 503);

  t.has(await start("dr", "failover", "--force"), { exitCode: 0 });
  const moved = await pageWith(metrics, 'faultline_failovers_total{vm="vm1"} 2');
  t.match(moved, 'faultline_planned_moves_total{vm="vm1"} 1', "a forced move is no planned one");
  t.match(moved, 'faultline_host_active{vm="vm1",host="dr"} 1');
  t.match(moved, 'faultline_host_state{vm="vm1",host="dr",state="active"} 1');
  t.match(moved, 'faultline_component_healthy{vm="vm1",host="dr",component="disk"} 1');
  await pageWith(metrics, 'faultline_vm_serving{vm="vm1"} 1');
  t.notMatch(moved, /host="dr",component=.* 0/, "a healthy recovery host fails no check");
});
