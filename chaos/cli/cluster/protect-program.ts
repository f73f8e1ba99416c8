/** The options of `faultline protect` and `unprotect`. */
import { type Command, Option } from "@commander-js/extra-typings";
import type { End } from "../shared/exit-status.ts";
import type { Shell } from "../shared/shell.ts";
import { CLUSTER, JSON_ONLY, OUT } from "./cluster-options.ts";

export function addProtectCommands(program: Command, shell: Shell, end: End): void {
  program
    .command("protect")
    .description("Copy a running VM to the other host and keep it redundant.")
    .argument("<vm>", "VM name, as shown by faultline status")
    .addOption(
      new Option("--level <n>", "2: mirrored disk; 3: lockstep").choices(["2", "3"]).default("2"),
    )
    .option("--wait", "show progress until the VM is redundant", false)
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (vm, options) => {
      const { protectCommand } = await import("./protect-command.ts");
      end(await protectCommand(vm, options, shell));
    });
  program
    .command("unprotect")
    .description("Stop mirroring a VM; it keeps running on its host.")
    .argument("<vm>", "VM name, as shown by faultline status")
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (vm, options) => {
      const { vmCommand } = await import("./operator-command.ts");
      end(await vmCommand(vm, { operator: "unprotect" }, options, shell));
    });
}
