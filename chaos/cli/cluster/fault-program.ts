/** The options of `faultline fault` and `heal`. */
import { type Command, InvalidArgumentError } from "@commander-js/extra-typings";
import type { End } from "../shared/exit-status.ts";
import type { Shell } from "../shared/shell.ts";
import { parseDelay, parseDuration, parsePercent, parseRate, parseSpan } from "../shared/values.ts";
import { CLUSTER, JSON_ONLY, OUT } from "./cluster-options.ts";

const FAULT_HELP = `
Targets: active, standby, random, a host, a quorum service, a link (a>b/alink0),
all links of a host, between-sites, all. Without --for a fault lasts until it
is healed. Channels: alink0, alink1, alink (both), mgmt, quorum, lan, trunk.

Examples:
  faultline fault kill-host --on active
  faultline fault blackhole-link --on 'a>b/alink0' --for 3s
  faultline fault break-disk --on standby --how full --for 5s
  faultline fault delay-link --on between-sites --latency 5 --jitter 1`;

export function addFault(program: Command, shell: Shell, end: End): void {
  program
    .command("fault")
    .description("Inject a fault; `fault list` shows the choices.")
    .argument("<name>", "fault name, or list")
    .option("--on <target>", "host, service, site or link")
    .option("--vm <vm>", "with several VMs: the one to hit, or whose active host")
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
    .option("--how <kind>", "break-disk: offline, read-error, write-error, full, stall, slow")
    .option("--slow <time>", "break-disk: added to each flush", parseDuration)
    .option("--replace", "break-disk: heal with a blank disk")
    .option("--restart", "disk faults: healing power-cycles the host")
    .option("--no-restart", "disk faults: healing leaves the host running")
    .option("--blocks <n>", "rot-disk: number of blocks")
    .option("--place <0-999>", "rot-disk, misdirect-write: position in the data")
    .option("--by <time>", "jump-clock: size of the step (5m, -60s)")
    .option("--percent <n>", "drift-clock: rate error (1, -20)")
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .addHelpText("after", FAULT_HELP)
    .action(async (name, options) => {
      const { faultCommand } = await import("./fault-command.ts");
      end(await faultCommand(name, options, shell));
    });
}

export function addHeal(program: Command, shell: Shell, end: End): void {
  program
    .command("heal")
    .description("Heal one fault, or all of them.")
    .argument("[id]", "number of the fault", parseId)
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (id, options) => {
      const { healCommand } = await import("./fault-command.ts");
      end(await healCommand(id ?? null, options, shell));
    });
}

function parseId(text: string): number {
  const id = Number(text.replace(/^#/, ""));
  if (Number.isSafeInteger(id) && id > 0) return id;
  throw new InvalidArgumentError("Use the fault number from faultline status.");
}
