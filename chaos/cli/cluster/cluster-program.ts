/**
 * Declares the options and help of `up`, which starts a cluster and keeps it running, and of the
 * commands that address that live cluster. Each action imports its implementation on demand.
 */

import { type Command, InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { MISMATCHES, QUORUMS, RELEASES, SWITCHES } from "../../plan/choices.ts";
import { type Pairs, pairCollector } from "../shared/repeated-flags.ts";
import { addOption, GUEST, OPTION, SITE, SITE_FLAGS, SYSTEM } from "../shared/setting-options.ts";
import type { End, Shell } from "../shared/shell.ts";
import { parseDuration, parseLevel } from "../shared/values.ts";
import { CLUSTER, OUT, onCluster } from "./cluster-options.ts";
import type { FaultOptions } from "./fault-command.ts";
import { addOperatorCommands } from "./operator-program.ts";

export function addClusterCommands(program: Command, shell: Shell, end: End): void {
  addUp(program, shell, end);
  const status = program
    .command("status")
    .description("Show the cluster's state.")
    .option("--watch", "refresh until Ctrl-C", false);
  onCluster(status).action(async (options) => {
    const { statusCommand } = await import("./cluster-commands.ts");
    end(await statusCommand(options, shell));
  });
  const link = program
    .command("console")
    .description("Print the link to the cluster's web console.");
  onCluster(link).action(async (options) => {
    const { consoleCommand } = await import("./cluster-commands.ts");
    end(await consoleCommand(options, shell));
  });
  addFaultCommands(program, shell, end);
  program
    .command("logs")
    .description("Print a process's log.")
    .argument("<process>", "a, b, q1, s1, toxiproxy")
    .option("-f, --follow", "follow the log until Ctrl-C", false)
    .option(...CLUSTER)
    .option(...OUT)
    .action(async (name, options) => {
      const { logsCommand } = await import("./cluster-commands.ts");
      end(await logsCommand(name, { ...options, json: false }, shell));
    });
  addOperatorCommands(program, shell, end);
  addDr(program, shell, end);
  const down = program.command("down").description("Stop the cluster.");
  onCluster(down).action(async (options) => {
    const { downCommand } = await import("./cluster-commands.ts");
    end(await downCommand(options, shell));
  });
}

const DR_MOVES = [
  { name: "failover", host: "dr", description: "Move the VM to the recovery site." },
  { name: "failback", host: "active", description: "Move the VM back to the primary site." },
] as const;

const DR_HELP = `
Without --force the guest serves until the copy is verified and has caught up.
It then boots at the other site. Nothing is lost. Start the cluster with
up --dr 80ms.

Exit status: 0 moved, 1 refused, 2 still in progress after 10 s.`;

function addDr(program: Command, shell: Shell, end: End): void {
  const dr = program.command("dr").description("Fail over to the recovery site, or back.");
  for (const { name, host, description } of DR_MOVES) {
    const move = dr
      .command(name)
      .description(description)
      .option("--force", "do not wait for the other site; unshipped writes are lost", false)
      .option("--damaged", "with --force: accept a copy with corrupt blocks", false)
      .addHelpText("after", DR_HELP);
    onCluster(move).action(async ({ force, damaged, ...options }) => {
      const { operatorCommand } = await import("./operator-command.ts");
      const fields = { operator: `dr-${name}`, force, damaged };
      end(await operatorCommand(fields, { ...options, host }, shell));
    });
  }
}

const FAULT_HELP = `
Targets: active, standby, random, a host, a quorum service, a link (a>b/alink0),
all links of a host, between-sites, all. Without --for a fault lasts until it
is healed. Channels: alink0, alink1, alink (both), mgmt, quorum, storage, lan,
trunk.

Examples:
  faultline fault kill-host --on active
  faultline fault blackhole-link --on 'a>b/alink0' --for 3s
  faultline fault break-disk --on standby --how full --for 5s
  faultline fault delay-link --on between-sites --latency 5 --jitter 1`;

/**
 * Adds each fault's own flags to the command `fault`. This is a separate step, so that other
 * commands need not load the faults' definitions.
 */
export async function addFaultFlags(program: Command): Promise<void> {
  const { faultOptions } = await import("./fault-flags.ts");
  const command = program.commands.find((command) => command.name() === "fault");
  if (command === undefined) return;
  for (const option of faultOptions()) command.addOption(option);
  command.option("--option <name=value>", "a field of an adapter's fault; repeatable", addOption);
  onCluster(command);
}

function parseId(text: string): number {
  const id = Number(text.replace(/^#/, ""));
  if (Number.isSafeInteger(id) && id > 0) return id;
  throw new InvalidArgumentError("Use the fault number from faultline status.");
}

function addFaultCommands(program: Command, shell: Shell, end: End): void {
  program.hook("preSubcommand", async (_program, command) => {
    if (command.name() === "fault") await addFaultFlags(program);
  });
  program
    .command("fault")
    .description("Inject a fault; `fault list` shows the choices.")
    .argument("<name>", "fault name, or list")
    .option("--on <target>", "host, service, site or link")
    .option("--vm <vm>", "with several VMs: the one to hit, or whose active host")
    .option("--for <time>", "heal after this time (500ms, 3s)", parseDuration)
    .addHelpText("after", FAULT_HELP)
    .allowExcessArguments()
    .action(async (name, options, { args }) => {
      if (args.length > 1)
        throw new UsageError(
          "fault takes one name, and its target after --on",
          "Example: `faultline fault kill-host --on a`. `faultline fault list` has the names.",
        );
      const { faultCommand } = await import("./fault-command.ts");
      end(await faultCommand(name, options as FaultOptions, shell));
    });
  const heal = program
    .command("heal")
    .description("Heal one fault, or all of them.")
    .argument("[id]", "number of the fault", parseId);
  onCluster(heal).action(async (id, options) => {
    const { healCommand } = await import("./fault-command.ts");
    end(await healCommand(id ?? null, options, shell));
  });
}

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

function addUp(program: Command, shell: Shell, end: End): void {
  program
    .command("up")
    .description("Run a local cluster without Compose, until Ctrl-C.")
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
    .option("--workload <file>", ".http file whose write measures downtime, or a URL")
    .option(...GUEST)
    .option("--data <dir>", "keep the disks here and reuse them at the next start")
    .option("--port <n>", "serve clients on this port of 127.0.0.1", parsePort)
    .option("--console [port]", "web console and /metrics (default: a free port)", (text) =>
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
    .option(
      "--policy <name=value>",
      "set a policy, repeatable: slowDiskMs=250",
      pairCollector(parsePolicy),
    )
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
      // A compose file cannot leave a flag out, and the default depends on the level and distance.
      const failureTimeout = rest.controller && shell.env["FAULTLINE_FAILURE_TIMEOUT"];
      const options = { ...(failureTimeout && { failureTimeout }), ...rest, name };
      const { upCommand } = await import("./up-command.ts");
      end(await upCommand(options, shell));
    });
}

function parsePolicy(text: string): Pairs {
  const [, name, value] = /^(\w+)=(.+)$/.exec(text) ?? [];
  if (name === undefined || value === undefined)
    throw new InvalidArgumentError("Use name=value; see docs/reference/health.md.");
  return { [name]: value };
}

function parsePort(text: string): number {
  if (/^\d+$/.test(text) && Number(text) >= 1_024 && Number(text) < 65_535) return Number(text);
  throw new InvalidArgumentError("Write a port from 1024 to 65534.");
}
