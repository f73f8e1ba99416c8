/** The commands for a live cluster. */
import type { Command } from "@commander-js/extra-typings";
import type { End, Shell } from "../shared/shell.ts";
import { CLUSTER, OUT, onCluster } from "./cluster-options.ts";
import { addFaultCommands } from "./fault-program.ts";
import { addOperatorCommands } from "./operator-program.ts";
import { addUp } from "./up-program.ts";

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
Without --force the guest is stopped, its last writes are shipped, and it boots
at the other site. Nothing is lost. Start the cluster with up --dr 80ms.`;

function addDr(program: Command, shell: Shell, end: End): void {
  const dr = program.command("dr").description("Fail over to the recovery site, or back.");
  for (const { name, host, description } of DR_MOVES) {
    const move = dr
      .command(name)
      .description(description)
      .option("--force", "do not wait for the other site; unshipped writes are lost", false)
      .addHelpText("after", DR_HELP);
    onCluster(move).action(async ({ force, ...options }) => {
      const { operatorCommand } = await import("./operator-command.ts");
      end(await operatorCommand({ operator: `dr-${name}`, force }, { ...options, host }, shell));
    });
  }
}
