/**
 * Declares the options and help of the operator commands, such as `migrate`, `drain` and `resolve`.
 * operator-command.ts sends them to the running cluster.
 */

import { type Command, Option } from "@commander-js/extra-typings";
import type { End, Shell } from "../shared/shell.ts";
import { parseLevel } from "../shared/values.ts";
import { onCluster } from "./cluster-options.ts";

const VM_COMMANDS = {
  unprotect: "Stop mirroring a VM; it keeps running on its host.",
  migrate: "Live-migrate a VM to the other host.",
};
const DRAINS = {
  drain: "Move the VMs off a host and take the host out of the pair.",
  undrain: "Return a drained host to the pair and resync it.",
};

export function addOperatorCommands(program: Command, shell: Shell, end: End): void {
  const resolve = program
    .command("resolve")
    .description("Choose the host to keep after a split brain or mismatch.")
    .requiredOption("--keep <host>", "host whose data is kept")
    .option("--host <host>", "host to send the command to (default: a running one)")
    .option("--damaged", "accept a copy that may be corrupt", false)
    .option("--vm <vm>", "the VM, if there are several");
  onCluster(resolve).action(async ({ keep, damaged, ...options }) => {
    const { operatorCommand } = await import("./operator-command.ts");
    end(await operatorCommand({ operator: "resolve", keep, damaged }, options, shell));
  });
  const forceBoot = program
    .command("force-boot")
    .description("Boot without quorum; the peer's newer writes may be lost.")
    .argument("<host>")
    .option("--damaged", "accept a copy that may be corrupt", false)
    .option("--vm <vm>", "the VM, if there are several");
  onCluster(forceBoot).action(async (host, { damaged, ...options }) => {
    const { operatorCommand } = await import("./operator-command.ts");
    const fields = { operator: "force-boot", damaged };
    end(await operatorCommand(fields, { ...options, host }, shell));
  });
  addVmCommands(program, shell, end);
  for (const [operator, description] of Object.entries(DRAINS)) {
    const command = program
      .command(operator)
      .description(description)
      .argument("<host>")
      .option("--vm <vm>", "only this VM (default: all)");
    onCluster(command).action(async (host, options) => {
      const { operatorCommand } = await import("./operator-command.ts");
      end(await operatorCommand({ operator }, { ...options, host }, shell));
    });
  }
}

function addVmCommands(program: Command, shell: Shell, end: End): void {
  const protect = program
    .command("protect")
    .description("Copy a running VM to the other host and keep it redundant.")
    .argument("<vm>", "VM name, as shown by faultline status")
    .addOption(
      new Option("--level <n>", "2: mirrored disk; 3: memory too").choices(["2", "3"]).default("2"),
    )
    .option("--wait", "show progress until the VM is redundant", false);
  onCluster(protect).action(async (vm, options) => {
    const { protectCommand } = await import("./operator-command.ts");
    end(await protectCommand(vm, options, shell));
  });
  for (const [operator, description] of Object.entries(VM_COMMANDS)) {
    const command = program
      .command(operator)
      .description(description)
      .argument("<vm>", "VM name, as shown by faultline status");
    onCluster(command).action(async (vm, options) => {
      const { vmCommand } = await import("./operator-command.ts");
      end(await vmCommand(vm, { operator }, options, shell));
    });
  }
  const setLevel = program
    .command("level")
    .description("Change a VM's level; to or from 1 restarts it.")
    .argument("<vm>", "VM name, as shown by faultline status")
    .argument("<level>", "1: pool; 2: mirrored disk; 3: memory too", parseLevel);
  onCluster(setLevel).action(async (vm, level, options) => {
    const { levelCommand } = await import("./operator-command.ts");
    end(await levelCommand(vm, level, options, shell));
  });
}
