/**
 * Opens the test bed `ssh`, which runs each node at its site on the user's own machines. The
 * harness (the controller) and the clients stay on this machine, site a, so the history has one
 * clock. The distance is real, so the distance in the plan only sizes the timeouts, and the proxies
 * add nothing but faults.
 */
import { basename, join } from "node:path";
import { BLOCK_SIZE } from "../../../node/core/units.ts";
import { makeFolder } from "../../record/make-folder.ts";
import { assumedDistance } from "../../rig/sites.ts";
import { HarnessError } from "../../support/errors.ts";
import { type BedSetup, type Launcher, type Platform, RealBed } from "../local/real-bed.ts";
import { type Child, spawnChild } from "../process/child.ts";
import { trashGuard } from "../process/guard.ts";
import type { Supervisor } from "../process/supervisor.ts";
import { findProxy } from "../proxy/find-proxy.ts";
import { connectSites } from "./connect.ts";
import { fetchFile, sendPrograms, sendProxy, shippable } from "./files.ts";
import { type Layout, placeOf, reserveLayout } from "./layout.ts";
import { PROXY_LOG, type ShippedProxy } from "./protocol.ts";
import { linkControlOf, proberOf, sitesWithProxy, startProxies } from "./site-links.ts";
import { SiteProcesses } from "./site-processes.ts";
import { SiteWatch } from "./site-watch.ts";
import { labelOf, readSites } from "./sites.ts";

/** @throws HarnessError (docs/guides/troubleshooting.md), or the signal's reason */
export async function openSshBed(setup: BedSetup): Promise<RealBed> {
  const { remote, members, runDir, env, signal, onProgress = () => undefined } = setup;
  if (remote === undefined) {
    throw new HarnessError("BAD_SCENARIO", "bed ssh needs the sites of --ssh", {
      hint: "Use faultline run or faultline limits, with --ssh b=ops@ams1,third=ops@par1.",
    });
  }
  const proxy = shippable(await findProxy({ env, onProgress, signal, cacheDir: setup.cacheDir }));
  makeFolder(runDir);
  const needsThird = members.services.some((service) => placeOf(service, members) === "third");
  const sites = readSites(remote.ssh).filter(({ name }) => name !== "third" || needsThird);
  const diskBytes = BLOCK_SIZE * remote.volumeBlocks * members.vms.length;
  return connectSites(sites, { env, signal, localDir: runDir, diskBytes }, async (opened) => {
    const layout = await reserveLayout(opened, members);
    await Promise.all(opened.map((site) => sendPrograms(site, remote.guestFile)));
    await Promise.all(sitesWithProxy(layout).map((site) => sendProxy(site, proxy)));
    const platform = new SitePlatform(layout, await SiteWatch.open(layout), proxy, setup);
    const geography = { ...setup.geography, linkDelayMs: 0, quorumRtt: 0 };
    return new RealBed(platform, { ...setup, geography });
  });
}

class SitePlatform implements Platform {
  readonly plan: Platform["plan"];
  readonly supervisor: Supervisor;
  readonly prober: NonNullable<Platform["prober"]>;
  readonly remoteDisks: NonNullable<Platform["remoteDisks"]>;
  readonly #layout: Layout;
  readonly #watch: SiteWatch;
  readonly #proxy: ShippedProxy;
  readonly #setup: BedSetup;
  readonly #processes: SiteProcesses;
  #bed: RealBed | null = null;
  /** Removes the run's secret from site a if the controller is killed. */
  #guard: Child | null = null;

  constructor(layout: Layout, watch: SiteWatch, proxy: ShippedProxy, setup: BedSetup) {
    const processes = new SiteProcesses(layout, (site) => watch.offsetUsOf(site));
    this.#layout = layout;
    this.#watch = watch;
    this.#proxy = proxy;
    this.#setup = setup;
    this.#processes = processes;
    this.plan = layout.plan;
    this.prober = proberOf(layout, assumedDistance(setup.geography).quorum);
    this.remoteDisks = {
      summarize: (host, path) => layout.siteOf(host).session.call("summarize", basename(path)),
      remove: (host, path) => layout.siteOf(host).session.call("remove", basename(path)),
    };
    this.supervisor = {
      bed: "ssh",
      spawn: (launch) => processes.spawn(launch),
      pause: (child, onBegin) => processes.pause(child, onBegin),
      isPaused: (child) => processes.isPaused(child),
      release: () => this.#release(),
    };
  }

  /** Only the files' names count: each site keeps its data in its own folder. */
  readonly dataDirOf = (): string => join(this.#setup.runDir, ".private");

  logFileOf(node: string): string {
    return join(this.#setup.runDir, `${node}.log`);
  }

  async bringUp(bed: RealBed, launcher: Launcher): Promise<void> {
    const layout = this.#layout;
    const { privateDir } = bed.real;
    this.#bed = bed;
    for (const { session } of layout.sites) session.onFailure = (error) => bed.breakBy(error);
    this.#guard = await spawnChild({
      name: "guard",
      command: trashGuard(privateDir),
      env: this.#setup.env,
      stderrFile: "/dev/null",
      stdout: "stderr",
    });
    await layout.startRelays();
    bed.proxy = await startProxies(layout, this.#proxy, bed.links.planned());
    bed.useProxy({ process: null, links: linkControlOf(layout), stop: async () => [] });
    await launcher.prepare?.();
    const fileOf = (node: string): string => join(privateDir, `${node}.json`);
    await this.#processes.sendConfiguration(fileOf, join(privateDir, "secret"));
    await Promise.all([...this.plan.control.keys()].map((name) => launcher.start(name)));
    await this.#watch.begin(bed);
  }

  /** Brings the logs home, and closes the sites. Names those that did not confirm their clean-up. */
  async #release(): Promise<readonly string[]> {
    if (this.#bed !== null) await this.#watch.end(this.#bed);
    const closing = this.#layout.sites.map(async (site) => {
      const proxyLog = join(this.#setup.runDir, `toxiproxy-${site.site.name}.log`);
      const logs = this.#layout.nodesAt(site).map((node) => this.logFileOf(node));
      await Promise.allSettled([
        fetchFile(site, PROXY_LOG, proxyLog),
        ...logs.map((path) => fetchFile(site, basename(path), path)),
      ]);
      const isClean = await site.session.close();
      return isClean ? [] : [`perhaps the agent of ${labelOf(site.site)}, in ${site.folder}`];
    });
    const left = (await Promise.all(closing)).flat();
    this.#guard?.kill();
    return left;
  }
}
