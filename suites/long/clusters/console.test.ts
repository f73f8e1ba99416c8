/**
 * Drives the web console in Chromium against live clusters. The tests click its actions on a pair
 * of hosts, on several VMs, on a split brain, on a shared-storage pool and on a recovery site.
 */
import { join } from "node:path";
import t from "tap";
import { ClusterClient } from "../../../chaos/uses/cluster/client.ts";
import { NEEDS_BROWSER } from "../../support/browser.ts";
import { becomes, button, card, confirm, openConsole, shows } from "../../support/console.ts";

const OPTIONS = { ...NEEDS_BROWSER, timeout: 300_000 };
/** Chromium competes for the cores, which must not cause a failover. */
const PATIENT = "--failure-timeout 1s";

t.setTimeout(900_000);

await t.test("faults, distance and a frozen controller", { ...OPTIONS }, async (t) => {
  const { page, up, cwd, problems } = await openConsole(t, PATIENT);
  const faults = [
    ["Cut link a>b/alink1", "Alerts", "link-down"],
    ["Fail disk of host b", "host b", "disk failed"],
    ["Kill quorum service q1", "Alerts", "quorum-unreachable"],
    ["Freeze host b", "host b", "frozen"],
    ["Isolate site b", "Network", "0 of 3 links up"],
    ["Power off site a", "vm1", "on host b"],
  ] as const;
  for (const [action, where, effect] of faults) {
    await confirm(page, action);
    t.ok(await shows(page, where, effect), action);
    await button(page, "Heal all faults").click();
    await becomes(page, "healthy");
  }
  await confirm(page, "Restart host b");
  t.ok(await shows(page, "Events, newest first", /HEAL.*restart-host/i));
  await becomes(page, "healthy");

  await page.getByLabel("Distance").press("End");
  t.ok(await shows(page, "Network", "2,000 mi"));
  t.ok(await card(page, /round trip(4[7-9]|[5-9]\d) ms/), "the links are really that long");
  await page.getByLabel("Distance").press("Home");
  t.ok(await card(page, /round trip\d\./));
  const tooFar = new ClusterClient(join(cwd, ".faultline")).ask("distance", { miles: 1e6 });
  await t.rejects(tooFar, /above the limit/);
  t.strictSame(problems, []);

  up.signal("SIGSTOP");
  t.ok(await becomes(page, "disconnected"));
  up.signal("SIGCONT");
  t.ok(await becomes(page, "healthy"));
});

await t.test("commands reach one of several VMs", { ...OPTIONS }, async (t) => {
  const { page } = await openConsole(t, `${PATIENT} --vms 2`);
  const before = await shows(page, "vm1", "on host");
  const other = (await shows(page, "vm2", "on host")).includes("on host a") ? "b" : "a";
  await page.getByLabel("Where latency is measured").selectOption("vm2 from site b");
  await button(page, "Migrate vm2").click();
  t.ok(await shows(page, "vm2", new RegExp(`vm2redundant.*on host ${other}`)));
  await confirm(page, "Unprotect vm2");
  t.ok(await shows(page, "vm2", "unprotected"));
  await button(page, "Protect vm2 at Level 3").click();
  t.ok(await shows(page, "vm2", "vm2redundantLevel 3"));
  await button(page, "Set Level 2 for vm2").click();
  t.ok(await shows(page, "vm2", "vm2redundantLevel 2"));
  t.equal(await shows(page, "vm1", "on host"), before);
  t.equal(await page.getByLabel("Where latency is measured").inputValue(), "vm2 from site b");
});

await t.test("a split brain is resolved from its alert", { ...OPTIONS }, async (t) => {
  const { page } = await openConsole(t, `${PATIENT} --quorum none --peer-loss continue`);
  await confirm(page, "Isolate site b");
  await shows(page, "host b", "Runsvm1");
  await shows(page, "host a", /standalone.*Runsvm1/);
  t.ok(await becomes(page, "split brain"), "two running copies are not shown as one");
  await button(page, "Reconnect site b").click();
  await confirm(page, "Keep b's copy of vm1");
  t.ok(await shows(page, "vm1", /vm1redundant.*on host b/));
});

await t.test("the page follows a pair into a pool", { ...OPTIONS }, async (t) => {
  const { page } = await openConsole(t, PATIENT);
  await confirm(page, "Set Level 1 for vm1");
  await shows(page, "vm1", /Level 1 \(restart\).*on host a/);
  t.ok(await card(page, /failures tolerated\d/));
  await confirm(page, "Kill host a");
  t.ok(await shows(page, "vm1", /on host [^a]/));
  await confirm(page, "Kill storage");
  t.ok(await card(page, /so far/));
  await button(page, "Heal all faults").click();
  t.ok(await becomes(page, "healthy"));
});

await t.test("disaster recovery, there and back", { ...OPTIONS }, async (t) => {
  const { page } = await openConsole(t, `${PATIENT} --dr 80ms`);
  t.ok(await card(page, /DR lag[1-9][\d,]* msstreaming/));
  await confirm(page, "Lose primary site");
  await becomes(page, "outage");
  await confirm(page, "Force failover to the recovery site");
  t.ok(await shows(page, "vm1", "on host dr"));
  await button(page, "Restore primary site").click();
  await confirm(page, "Fail back to the primary site");
  t.ok(await shows(page, "vm1", /on host [ab]/));
  t.ok(await becomes(page, "healthy"));
});
