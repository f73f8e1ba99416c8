/**
 * Connects the sites of `--ssh` to each other. `connectSites` starts an agent, the harness's remote
 * program, at each site. The agent makes a folder, and opens one port that admits only the key made
 * here. Both a run and a survey (a measurement of the sites) begin this way.
 */
import { randomBytes } from "node:crypto";
import { messageOf } from "../../support/errors.ts";
import { asksForEmbedded } from "../proxy/find-proxy.ts";
import type { Workplace } from "./protocol.ts";
import { type SessionOptions, SiteSession } from "./session.ts";
import { labelOf, type Site, siteError } from "./sites.ts";

const KEY_BYTES = 32;
/** The programs take 20 MB. The rest is for logs and disks of the default size. */
const FREE_BYTES_MIN = 100e6;

export interface OpenSite extends Workplace {
  readonly site: Site;
  readonly session: SiteSession;
}

/** The real link between two sites. */
export interface Path {
  readonly from: OpenSite;
  readonly to: OpenSite;
}

export interface ConnectOptions extends SessionOptions {
  /** Where site a makes its folder, unless `--ssh` names another place. */
  readonly localDir: string;
  /** What the hosts' disks can grow to. Default 0. */
  readonly diskBytes?: number;
}

/**
 * Runs `work` on connected sites. If anything fails or the signal aborts, the sites are closed.
 * Otherwise that is left to the caller.
 * @throws HarnessError SITE_FAILED, or the signal's reason
 */
export async function connectSites<Result>(
  sites: readonly Site[],
  options: ConnectOptions,
  work: (opened: readonly OpenSite[]) => Promise<Result>,
): Promise<Result> {
  const [home] = sites;
  if (home !== undefined && process.platform !== "linux") {
    const hint = "Run Faultline on a Linux machine at site a.";
    throw siteError(home, `it runs ${process.platform}, not Linux`, hint);
  }
  const sessions: SiteSession[] = [];
  const closeAll = (): Promise<unknown> => Promise.all(sessions.map((session) => session.close()));
  const abort = (): void => void closeAll();
  const key = randomBytes(KEY_BYTES).toString("hex");
  const open = async (site: Site): Promise<OpenSite> => {
    const session = await SiteSession.open(site, options);
    sessions.push(session);
    return prepare(session, key, options);
  };
  options.signal?.addEventListener("abort", abort);
  try {
    const opened = await allInOrder(sites.map(open));
    await introduce(opened);
    return await work(opened);
  } catch (error: unknown) {
    await closeAll();
    options.signal?.throwIfAborted();
    throw error;
  } finally {
    options.signal?.removeEventListener("abort", abort);
  }
}

/** Each pair of sites once. The third site only listens. */
export function pathsOf(sites: readonly OpenSite[]): readonly Path[] {
  return sites.flatMap((from, index) => sites.slice(index + 1).map((to) => ({ from, to })));
}

/** Waits for all, so that nothing is still starting, and throws the first one's error. */
async function allInOrder<Value>(work: readonly Promise<Value>[]): Promise<readonly Value[]> {
  return (await Promise.allSettled(work)).map((result) => {
    if (result.status === "rejected") throw result.reason;
    return result.value;
  });
}

async function prepare(
  session: SiteSession,
  key: string,
  { env, localDir, diskBytes = 0 }: ConnectOptions,
): Promise<OpenSite> {
  const { site, platform } = session;
  const { name } = site;
  // The third site opens no link, so it runs no proxy.
  if (name === "b" && platform.cpu !== process.arch && !asksForEmbedded(env)) {
    const why = `its CPU type is ${platform.cpu}, so it cannot run this machine's Toxiproxy (${process.arch})`;
    throw siteError(site, why, "Set FAULTLINE_TOXIPROXY=embedded, which runs on any CPU.");
  }
  const elsewhere = `Free some space, or add ${name}.dir=<folder> to --ssh.`;
  const workplace = await session.call("makeFolder", site.dir ?? (name === "a" ? localDir : null));
  const neededBytes = FREE_BYTES_MIN + (name === "third" ? 0 : diskBytes);
  if (workplace.freeBytes < neededBytes) {
    const megabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`;
    const why = `its disk is too full: ${megabytes(workplace.freeBytes)} are free, and a run needs ${megabytes(neededBytes)}`;
    throw siteError(site, why, elsewhere);
  }
  await session.call("listen", name, site.port, key);
  return { ...workplace, site, session };
}

/** Tests every direction that a run uses. Site a's address is the one from which site b saw it. */
async function introduce(sites: readonly OpenSite[]): Promise<void> {
  const paths = pathsOf(sites);
  const [ownAddress] = await allInOrder(paths.map((path) => meet(path, path.to.session.hostName)));
  const [first] = paths;
  if (first !== undefined) await meet({ from: first.to, to: first.from }, ownAddress ?? null);
}

async function meet({ from, to }: Path, foundAddress: string | null): Promise<string> {
  const { name, port } = to.site;
  const address = to.site.address ?? foundAddress ?? "";
  try {
    return await from.session.call("meet", name, { address, port });
  } catch (cause: unknown) {
    const why = messageOf(cause).replace(`${labelOf(from.site)}: `, "");
    throw siteError(
      to.site,
      `site ${from.site.name} cannot reach port ${port} of ${address}: ${why}`,
      `Open that TCP port to site ${from.site.name}, or add ${name}.port=<port> or ${name}.address=<address> to --ssh.`,
    );
  }
}
