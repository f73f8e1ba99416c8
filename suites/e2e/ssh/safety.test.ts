/**
 * A run with `--ssh` refuses connections that lack its key, and leaves no process or file at a site
 * however it ends. The remote sites, ams1 and par1, are namespaces on this machine.
 */

import t from "tap";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import { waitFor } from "../../support/command.ts";
import { ADDRESSES, Sites, skipWithoutSites } from "../../support/sites.ts";
import { IS_FULL_SIZE } from "../../support/size.ts";
import { latestEvents, latestVerdict, startRun } from "./scenarios.ts";

const CLEAN_WITHIN_MS = 15_000;
/** Keeps a cluster up, with its host at site b paused, until the test ends the run. */
const HELD = { steps: [{ atMs: 0, fault: "cut-site-power", on: "site-b", forMs: 60_000 }] };

/** Prints how many bytes a client without the run's key gets from a site's port. */
const STRANGER = `
const options = { host: process.argv[1], port: 7443, checkServerIdentity: () => undefined };
const pskCallback = () => ({ psk: Buffer.alloc(32), identity: "b test:address" });
let bytes = 0;
tls.connect({ ...options, pskCallback })
  .on("data", (data) => (bytes += data.length))
  .on("error", (error) => console.log(error.code))
  .on("close", () => console.log(bytes, "bytes"));`;

t.setTimeout(600_000);
await t.test("runs that end badly", { skip: skipWithoutSites, timeout: 600_000 }, async (t) => {
  const sites = await Sites.start();
  t.teardown(() => sites.stop());
  const left = (): readonly string[] => [...sites.leftAt("ams1"), ...sites.leftAt("par1")];
  const untilClean = async (since: number): Promise<number> => {
    await waitFor(
      () => left().length === 0,
      () => `the end of ${left().join(", ")}`,
    );
    return performance.now() - since;
  };
  const slow = { timeout: 120_000 };

  await t.test("strangers are refused, and a killed controller leaves nothing", slow, async (t) => {
    const run = startRun(sites, HELD);
    t.teardown(() => run.stop());
    await run.prints(/cut-site-power of b/);
    t.ok(sites.leftAt("ams1").length > 4, "control: a run's processes and folder are seen");
    t.match(await sites.output("node", "-e", STRANGER, ADDRESSES.ams1), /^E.*\n0 bytes$/);
    const listeners = await sites.output("ssh", "ams1", "ss -Hltn");
    const open = listeners.split("\n").map((line) => line.split(/\s+/)[3] ?? "");
    t.same(
      open
        .filter((endpoint) => !endpoint.startsWith("127."))
        .map((endpoint) => endpoint.split(":").at(-1) ?? "")
        .sort(),
      ["2222", "7443"],
    );
    const killedAt = performance.now();
    run.signal("SIGKILL");
    t.ok((await untilClean(killedAt)) < CLEAN_WITHIN_MS);
  });

  if (!IS_FULL_SIZE) return;
  await t.test("a broken link is reported, and the site cleans up alone", slow, async (t) => {
    const run = startRun(sites, HELD);
    t.teardown(() => run.stop());
    await run.prints(/cut-site-power of b/);
    const healFirst = await sites.cut("par1");
    await pause(1_000);
    await healFirst();
    const heal = await sites.cut("ams1");
    t.teardown(heal);
    t.ok((await untilClean(performance.now())) < CLEAN_WITHIN_MS);
    const { exitCode, stdout } = await run.ended;
    t.equal(exitCode, 3, stdout);
    t.match(latestVerdict(sites).broken, { code: "SITE_FAILED", message: /^site b \(ops@ams1\)/ });
    const outages = eventsNamed(latestEvents(sites), "link-silent");
    t.ok(
      outages.some((outage) => String(outage.sites) === "a,third" && Number(outage.forUs) > 9e5),
    );
  });
});
