/**
 * Records the conditions at the sites of an `--ssh` run that no planned fault caused: how well
 * their clocks are known, when a link between them carried nothing, and whether a disk filled up.
 */
import type { RealBed } from "../local/real-bed.ts";
import { type ClockOffset, estimateOffset } from "./clock-offset.ts";
import { type OpenSite, pathsOf } from "./connect.ts";
import type { Layout } from "./layout.ts";
import { siteError } from "./sites.ts";

const DISK_POLL_MS = 1_000;
/** With less than this left, any write of a node may have failed. */
const FREE_BYTES_MIN = 1e6;

export class SiteWatch {
  readonly #layout: Layout;
  readonly #offsets: ReadonlyMap<OpenSite, ClockOffset>;
  #diskPoll: NodeJS.Timeout | undefined;

  static async open(layout: Layout): Promise<SiteWatch> {
    const offsets = layout.sites.map(
      async (site) => [site, await estimateOffset(site.session)] as const,
    );
    return new SiteWatch(layout, new Map(await Promise.all(offsets)));
  }

  private constructor(layout: Layout, offsets: ReadonlyMap<OpenSite, ClockOffset>) {
    this.#layout = layout;
    this.#offsets = offsets;
  }

  /** What the nodes of a site add to their clock for the whole run. */
  offsetUsOf(site: OpenSite): number {
    return this.#offsets.get(site)?.offsetUs ?? 0;
  }

  async begin(bed: RealBed): Promise<void> {
    const { sites } = this.#layout;
    for (const [site, offset] of this.#offsets) this.#reportClock(bed, site, offset);
    await Promise.all(
      pathsOf(sites).map(({ from, to }) => from.session.call("watch", to.site.name)),
    );
    this.#diskPoll = setInterval(() => {
      for (const site of sites) requireSpace(site).catch((error: unknown) => bed.breakBy(error));
    }, DISK_POLL_MS).unref();
  }

  /** Records what the sites that still reply can tell. */
  async end(bed: RealBed): Promise<void> {
    clearInterval(this.#diskPoll);
    const { sites } = this.#layout;
    const silences = pathsOf(sites).map(async ({ from, to }) => {
      for (const { fromUs, forUs } of await from.session.call("unwatch", to.site.name)) {
        const fromAtUs = fromUs + this.offsetUsOf(from) - bed.clock.startUs;
        bed.report("link-silent", { sites: [from.site.name, to.site.name], fromAtUs, forUs });
      }
    });
    const clocks = sites.map(async (site) =>
      this.#reportClock(bed, site, await estimateOffset(site.session)),
    );
    const peaks = sites.map(async ({ site, session }) =>
      bed.report("agent", { site: site.name, peakBytes: await session.call("peakBytes") }),
    );
    await Promise.allSettled([...silences, ...clocks, ...peaks]);
  }

  #reportClock(bed: RealBed, site: OpenSite, offset: ClockOffset): void {
    if (site.site.destination === null) return;
    bed.report("site-clock", {
      site: site.site.name,
      nodes: this.#layout.nodesAt(site),
      ...offset,
    });
  }
}

async function requireSpace({ site, session }: OpenSite): Promise<void> {
  if ((await session.call("freeBytes")) >= FREE_BYTES_MIN) return;
  const hint = `Free some space, or add ${site.name}.dir=<folder> to --ssh.`;
  throw siteError(site, "its disk filled up during the run", hint);
}
