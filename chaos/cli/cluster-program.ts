/** The commands around a cluster that is kept running, and their options. */
import { type Command, InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { MISMATCHES, QUORUMS, RELEASES, SWITCHES } from "../plan/choices.ts";
import type { Shell } from "./shell.ts";
import { SITE_FLAGS } from "./site-options.ts";
import {
  OUT_FOLDER,
  parseDelay,
  parseDuration,
  parseLevel,
  parsePercent,
  parseRate,
  parseSpan,
} from "./values.ts";

type End = (status: number) => void;

const FAULT_HELP = `
Targets: active, standby, random, a host, a quorum service, a link (a>b/alink0),
all links of a host, between-sites, all. Without --for a fault lasts until it
is healed. Channels: alink0, alink1, alink (both), mgmt, quorum, lan, trunk.

Examples:
  faultline fault kill-host --on active
  faultline fault blackhole-link --on 'a>b/alink0' --for 3s
  faultline fault delay-link --on between-sites --latency 5 --jitter 1`;

export function addClusterCommands(program: Command, shell: Shell, end: End): void {
  addUp(program, shell, end);
  addStatus(program, shell, end);
  addFault(program, shell, end);
  addHeal(program, shell, end);
  addLogs(program, shell, end);
  addResolve(program, shell, end);
  addForceBoot(program, shell, end);
  addMigrate(program, shell, end);
  addLevel(program, shell, end);
  addDrain(program, shell, end);
  addUndrain(program, shell, end);
  addDown(program, shell, end);
}

const OUT = ["--out <dir>", "folder of clusters and run folders", OUT_FOLDER] as const;
const CLUSTER = ["--cluster <name>", "cluster name (default: the only running one)"] as const;
const JSON_ONLY = ["--json", "print one JSON document on stdout and nothing else", false] as const;

function addUp(program: Command, shell: Shell, end: End): void {
  program
    .command("up")
    .description("Start a cluster and run it until Ctrl-C.")
    .option("--name <name>", "name for other commands' --cluster", "demo")
    .option("--level <n>", "protection: 2 or 3", parseLevel, 2 as const)
    .addOption(
      new Option("--quorum <n>", "quorum services").choices(QUORUMS).default("one" as const),
    )
    .addOption(
      new Option("--sites <n>", "sites (default: two with a distance, else one)").choices(SWITCHES),
    )
    .option("--data <dir>", "keep the disks here and reuse them at the next start")
    .option("--port <n>", "serve clients on this port of 127.0.0.1", parsePort)
    .option("--controller", "run as the controller service of docker-compose.yml", false)
    .option(...SITE_FLAGS.distance)
    .option(...SITE_FLAGS.rtt)
    .option(...SITE_FLAGS.routeFactor)
    .option(...SITE_FLAGS.quorumSite)
    .option(...SITE_FLAGS.quorumDistance)
    .option(...SITE_FLAGS.quorumRtt)
    .option(...SITE_FLAGS.failureTimeout)
    .option(...SITE_FLAGS.lease)
    .option(...SITE_FLAGS.assumedRtt)
    .addOption(
      new Option("--preferred <host>", "host that runs the VM first")
        .choices(["a", "b"] as const)
        .default("a" as const),
    )
    .addOption(
      new Option("--peer-loss <policy>", "which host continues without a quorum service")
        .choices(["preferred", "continue"] as const)
        .default("preferred" as const),
    )
    .addOption(
      new Option("--release <rule>", "Level 3: what a reply waits for")
        .choices(RELEASES)
        .default("received" as const),
    )
    .addOption(
      new Option("--mismatch <policy>", "Level 3: action when the machines diverge")
        .choices(MISMATCHES)
        .default("keep-active" as const),
    )
    .option(...OUT)
    .action(async (options) => {
      const { upCommand } = await import("./up-command.ts");
      end(await upCommand(options, shell));
    });
}

function parsePort(text: string): number {
  if (/^\d+$/.test(text) && Number(text) >= 1_024 && Number(text) < 65_535) return Number(text);
  throw new InvalidArgumentError("Write a port from 1024 to 65534.");
}

function addStatus(program: Command, shell: Shell, end: End): void {
  program
    .command("status")
    .description("Show the cluster's state.")
    .option("--watch", "refresh until Ctrl-C", false)
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (options) => {
      const { statusCommand } = await import("./cluster-commands.ts");
      end(await statusCommand(options, shell));
    });
}

function addFault(program: Command, shell: Shell, end: End): void {
  program
    .command("fault")
    .description("Inject a fault; `fault list` shows the choices.")
    .argument("<name>", "fault name, or list")
    .option("--on <target>", "host, service, site or link")
    .option("--for <time>", "heal after this time (500ms, 3s)", parseDuration)
    .option("--way <way>", "link direction: both, out, in")
    .option("--channels <names>", "only these links: alink,mgmt,quorum,lan")
    .option("--latency <time>", "delay-link: added each way (1.5ms)", parseDelay)
    .option("--jitter <time>", "delay-link: variation of the latency", parseDelay)
    .option("--rate <kB/s>", "delay-link: bandwidth per connection", parseRate)
    .option("--loss <percent>", "delay-link: share of messages that stall", parsePercent)
    .option("--down <time>", "flap-link: length of each outage (default: 500ms)", parseDuration)
    .option("--up <time>", "flap-link: time between outages (default: 500ms)", parseDuration)
    .option("--first <host>", "cut-power: host that restarts first")
    .option("--second-after <ms>", "cut-power: delay before the second host", parseSpan)
    .option("--cut <kind>", "isolate-*, flap-link: blackhole, refuse, jam")
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .addHelpText("after", FAULT_HELP)
    .action(async (name, options) => {
      const { faultCommand } = await import("./cluster-commands.ts");
      end(await faultCommand(name, options, shell));
    });
}

function addHeal(program: Command, shell: Shell, end: End): void {
  program
    .command("heal")
    .description("Heal one fault, or all of them.")
    .argument("[id]", "number of the fault", parseId)
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (id, options) => {
      const { healCommand } = await import("./cluster-commands.ts");
      end(await healCommand(id ?? null, options, shell));
    });
}

function addLogs(program: Command, shell: Shell, end: End): void {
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
}

function addResolve(program: Command, shell: Shell, end: End): void {
  program
    .command("resolve")
    .description("Choose the host to keep after a split brain or mismatch.")
    .requiredOption("--keep <host>", "host whose data is kept")
    .option("--host <host>", "host to send the command to (default: a running one)")
    .option("--damaged", "accept a copy that may be corrupt", false)
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async ({ keep, damaged, ...options }) => {
      const { operatorCommand } = await import("./cluster-commands.ts");
      const fields = { operator: "resolve", keep, damaged };
      end(await operatorCommand(fields, options, shell));
    });
}

function addForceBoot(program: Command, shell: Shell, end: End): void {
  program
    .command("force-boot")
    .description("Boot without quorum; the peer's newer writes may be lost.")
    .argument("<host>")
    .option("--damaged", "accept a copy that may be corrupt", false)
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (host, { damaged, ...options }) => {
      const { operatorCommand } = await import("./cluster-commands.ts");
      const fields = { operator: "force-boot", damaged };
      end(await operatorCommand(fields, { ...options, host }, shell));
    });
}

function addMigrate(program: Command, shell: Shell, end: End): void {
  program
    .command("migrate")
    .description("Live-migrate a VM to the other host.")
    .argument("<vm>", "VM name, as shown by faultline status")
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (vm, options) => {
      const { vmCommand } = await import("./cluster-commands.ts");
      end(await vmCommand(vm, { operator: "migrate" }, options, shell));
    });
}

function addLevel(program: Command, shell: Shell, end: End): void {
  program
    .command("level")
    .description("Change a running VM's protection level.")
    .argument("<vm>", "VM name, as shown by faultline status")
    .argument("<level>", "2: mirrored disk; 3: lockstep", parseLevel)
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (vm, level, options) => {
      const { vmCommand } = await import("./cluster-commands.ts");
      end(await vmCommand(vm, { operator: "level", level }, options, shell));
    });
}

function addDrain(program: Command, shell: Shell, end: End): void {
  program
    .command("drain")
    .description("Move the VM off a host and take the host out of the pair.")
    .argument("<host>")
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (host, options) => {
      const { operatorCommand } = await import("./cluster-commands.ts");
      end(await operatorCommand({ operator: "drain" }, { ...options, host }, shell));
    });
}

function addUndrain(program: Command, shell: Shell, end: End): void {
  program
    .command("undrain")
    .description("Return a drained host to the pair and resync it.")
    .argument("<host>")
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (host, options) => {
      const { operatorCommand } = await import("./cluster-commands.ts");
      end(await operatorCommand({ operator: "undrain" }, { ...options, host }, shell));
    });
}

function addDown(program: Command, shell: Shell, end: End): void {
  program
    .command("down")
    .description("Stop the cluster.")
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (options) => {
      const { downCommand } = await import("./cluster-commands.ts");
      end(await downCommand(options, shell));
    });
}

function parseId(text: string): number {
  const id = Number(text.replace(/^#/, ""));
  if (Number.isSafeInteger(id) && id > 0) return id;
  throw new InvalidArgumentError("Use the fault number from faultline status.");
}
