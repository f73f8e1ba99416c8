/** The options of `faultline up`. */
import { type Command, InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { MISMATCHES, QUORUMS, RELEASES, SWITCHES } from "../../plan/choices.ts";
import { GUEST, OPTION, SITE, SITE_FLAGS, SYSTEM } from "../shared/setting-options.ts";
import type { End, Shell } from "../shared/shell.ts";
import { parseLevel } from "../shared/values.ts";
import { OUT } from "./cluster-options.ts";

const poolVmsOption = (): Option<"--pool-vms <list>"> =>
  new Option("--pool-vms <list>", "Level 1: priority and MiB: high:8,normal,best-effort").conflicts(
    "vms",
  );

const PEER_LOSS = new Option(
  "--peer-loss <policy>",
  "which host continues without a quorum service",
)
  .choices(["preferred", "continue"] as const)
  .default("preferred" as const);

const RELEASE = new Option("--release <rule>", "Level 3: what a reply waits for")
  .choices(RELEASES)
  .default("received" as const);

const MISMATCH = new Option("--mismatch <policy>", "Level 3: action when the machines diverge")
  .choices(MISMATCHES)
  .default("keep-active" as const);

export function addUp(program: Command, shell: Shell, end: End): void {
  program
    .command("up")
    .description("Start a cluster and run it until Ctrl-C.")
    .option("--cluster <name>", "its name for other commands (default: demo)")
    .option("--level <n>", "protection: 1, 2 or 3", parseLevel, 2 as const)
    .option("--hosts <n>", "Level 1: 2 to 16 hosts (default: 3)")
    .option("--host-memory <MiB>", "Level 1: memory of each host (default: 64)")
    .option("--tolerate <n>", "Level 1: host failures to plan for (default: 1)")
    .addOption(poolVmsOption())
    .option("--vms <n>", "number of VMs, named vm1, vm2, ... (default: 1)")
    .option("--unprotected <vms>", "start these on one host only: vm2,vm3 or all")
    .option("--hardware <list>", "what hosts offer: b.memoryMiB=8,b.processor=arm64")
    .addOption(
      new Option("--quorum <n>", "quorum services").choices(QUORUMS).default("one" as const),
    )
    .addOption(
      new Option("--sites <n>", "sites (default: two with a distance or the console)").choices(
        SWITCHES,
      ),
    )
    .option(...SYSTEM)
    .option(...OPTION)
    .option(...SITE)
    .option("--workload <url>", "compose file: what the console measures")
    .option(...GUEST)
    .option("--data <dir>", "keep the disks here and reuse them at the next start")
    .option("--port <n>", "serve clients on this port of 127.0.0.1", parsePort)
    .option("--console [port]", "serve the web console (default: on a free port)", (text) =>
      text === "0" ? 0 : parsePort(text),
    )
    .option("--controller", "run as the controller service of docker-compose.yml", false)
    .option(...SITE_FLAGS.distance)
    .option(...SITE_FLAGS.rtt)
    .option("--dr <time>", "add a recovery site at this round trip: 80ms, off")
    .option(...SITE_FLAGS.routeFactor)
    .option(...SITE_FLAGS.quorumSite)
    .option(...SITE_FLAGS.quorumDistance)
    .option(...SITE_FLAGS.quorumRtt)
    .option(...SITE_FLAGS.failureTimeout)
    .option(...SITE_FLAGS.lease)
    .option(...SITE_FLAGS.assumedRtt)
    .option("--policy <name=value>", "set a policy, repeatable: slowDiskMs=250", addPolicy)
    .addOption(
      new Option("--preferred <host>", "host that runs the VM first")
        .choices(["a", "b"] as const)
        .default("a" as const),
    )
    .addOption(PEER_LOSS)
    .addOption(RELEASE)
    .addOption(MISMATCH)
    .option(...OUT)
    .action(async ({ cluster: name = "demo", ...rest }) => {
      const options = { ...rest, name };
      const { upCommand } = await import("./up-command.ts");
      end(await upCommand(options, shell));
    });
}

function addPolicy(text: string, policy?: Record<string, string>): Record<string, string> {
  const [, name, value] = /^(\w+)=(.+)$/.exec(text) ?? [];
  if (name === undefined || value === undefined)
    throw new InvalidArgumentError("Use name=value; see docs/reference/health.md.");
  return { ...policy, [name]: value };
}

function parsePort(text: string): number {
  if (/^\d+$/.test(text) && Number(text) >= 1_024 && Number(text) < 65_535) return Number(text);
  throw new InvalidArgumentError("Write a port from 1024 to 65534.");
}
