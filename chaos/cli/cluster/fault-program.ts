/** The options of `faultline fault` and `heal`. */
import { type Command, InvalidArgumentError } from "@commander-js/extra-typings";
import { addOption } from "../shared/setting-options.ts";
import type { End, Shell } from "../shared/shell.ts";
import { parseDuration } from "../shared/values.ts";
import { onCluster } from "./cluster-options.ts";
import type { FaultOptions } from "./fault-command.ts";

const FAULT_HELP = `
Targets: active, standby, random, a host, a quorum service, a link (a>b/alink0),
all links of a host, between-sites, all. Without --for a fault lasts until it
is healed. Channels: alink0, alink1, alink (both), mgmt, quorum, lan, trunk.

Examples:
  faultline fault kill-host --on active
  faultline fault blackhole-link --on 'a>b/alink0' --for 3s
  faultline fault break-disk --on standby --how full --for 5s
  faultline fault delay-link --on between-sites --latency 5 --jitter 1`;

/**
 * Completes the command with the flags that the faults define. Other commands need not load them.
 */
export async function addFaultFlags(program: Command): Promise<void> {
  const { faultOptions } = await import("./fault-flags.ts");
  const command = program.commands.find((it) => it.name() === "fault");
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

export function addFaultCommands(program: Command, shell: Shell, end: End): void {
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
    .action(async (name, options) => {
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
