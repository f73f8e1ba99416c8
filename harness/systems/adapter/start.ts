/** Starts an adapter's cluster on loopback addresses and in a temporary folder. */
import { mkdtempSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LocalRun } from "../../bed/local/local-run.ts";
import { localSupervisor } from "../../bed/local/local-supervisor.ts";
import { reserveProxiedNumber } from "../../bed/local/proxied-number.ts";
import { startRunClock } from "../../bed/local/run-clock.ts";
import { findProxy } from "../../bed/proxy/find-proxy.ts";
import { spawnProxy } from "../../bed/proxy/proxy-server.ts";
import type { StartContext } from "../../rig/definition.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { proxyLinksOf, requireLinux } from "../pair/real/start-local.ts";
import type { Adapter } from "./adapter.ts";
import { AdapterRig } from "./adapter-rig.ts";
import { membersOfAdapter } from "./members.ts";
import { adapterError } from "./nodes.ts";
import { treeSupervisor } from "./process-tree.ts";
import { installedVersion } from "./programs.ts";

const READY_MS = 60_000;
const TMPFS_MAGIC = 0x0102_1994;

/** Returns once the cluster is redundant. If it throws, it leaves nothing running. */
export async function startAdapter(
  adapter: Adapter,
  spec: ClusterSpec,
  context: StartContext & { readonly probePeriodMs: number },
): Promise<AdapterRig> {
  const { runDir, scenario, env, signal, isKept = false, onProgress = () => undefined } = context;
  const { name, ping } = adapter;
  requireLinux();
  if ((context.hostCommand ?? context.dataDir ?? context.port) !== undefined) {
    const message = `${name} does not support --host-command, --data or --port`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: "Leave them out." });
  }
  const version = await installedVersion(adapter, env);
  const source = await findProxy({ env, onProgress, signal });
  const isOnTmpfs = statfsSync(tmpdir()).type === TMPFS_MAGIC;
  const number = await reserveProxiedNumber(source, membersOfAdapter(adapter, spec));
  const links = number.plan.links.map((link) => ({ ...link, listen: { ...link.listen, ping } }));
  const run = new LocalRun({
    ...{ spec, runDir, scenario, env, isKept },
    clock: startRunClock(),
    plan: { ...number.plan, links },
    supervisor: treeSupervisor(localSupervisor(number, env)),
    commandOf: () => [],
    readyMs: READY_MS,
  });
  let rig: AdapterRig | undefined;
  try {
    const dataDir = mkdtempSync(join(tmpdir(), `faultline-${name}-`));
    const logFile = join(runDir, "toxiproxy.log");
    run.useProxy(
      await spawnProxy(source, { api: run.plan.proxyApi, logFile, trash: dataDir, env }),
    );
    run.proxyName = await run.proxy.ready();
    rig = new AdapterRig(run, { adapter, version, dataDir, probePeriodMs: context.probePeriodMs });
    await run.proxy.links.create(proxyLinksOf(run));
    run.report("system", { name, version: version ?? null, isOnTmpfs });
    onProgress(`cluster ${run.plan.number}: starting ${name} in ${dataDir}`);
    await rig.bringUp(signal);
    return rig;
  } catch (error: unknown) {
    await (rig ?? run).teardown();
    throw adapterError(adapter, error);
  }
}
