/** The options of `faultline dr`. */
import type { Command } from "@commander-js/extra-typings";
import type { End } from "../shared/exit-status.ts";
import type { Shell } from "../shared/shell.ts";
import { CLUSTER, JSON_ONLY, OUT } from "./cluster-options.ts";

const MOVES = [
  { name: "failover", host: "dr", description: "Move the VM to the recovery site." },
  { name: "failback", host: "active", description: "Move the VM back to the primary site." },
] as const;

const HELP = `
Without --force the guest is stopped, its last writes are shipped, and it boots
at the other site. Nothing is lost. Start the cluster with up --dr 80ms.`;

export function addDr(program: Command, shell: Shell, end: End): void {
  const dr = program.command("dr").description("Fail over to the recovery site, or back.");
  for (const { name, host, description } of MOVES) {
    dr.command(name)
      .description(description)
      .option("--force", "do not wait for the other site; unshipped writes are lost", false)
      .option(...CLUSTER)
      .option(...OUT)
      .option(...JSON_ONLY)
      .addHelpText("after", HELP)
      .action(async ({ force, ...options }) => {
        const { operatorCommand } = await import("./operator-command.ts");
        end(await operatorCommand({ operator: `dr-${name}`, force }, { ...options, host }, shell));
      });
  }
}
