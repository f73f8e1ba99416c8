/** The options of the operator commands. */
import { type Command, Option } from "@commander-js/extra-typings";
import type { End, Shell } from "../shared/shell.ts";
import { parseLevel } from "../shared/values.ts";
import { CLUSTER, JSON_ONLY, OUT } from "./cluster-options.ts";

export function addOperatorCommands(program: Command, shell: Shell, end: End): void {
  addResolve(program, shell, end);
  addForceBoot(program, shell, end);
  addProtectCommands(program, shell, end);
  addMigrate(program, shell, end);
  addLevel(program, shell, end);
  addDrain(program, shell, end);
  addUndrain(program, shell, end);
}

function addResolve(program: Command, shell: Shell, end: End): void {
  program
    .command("resolve")
    .description("Choose the host to keep after a split brain or mismatch.")
    .requiredOption("--keep <host>", "host whose data is kept")
    .option("--host <host>", "host to send the command to (default: a running one)")
    .option("--damaged", "accept a copy that may be corrupt", false)
    .option("--vm <vm>", "the VM, if there are several")
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async ({ keep, damaged, ...options }) => {
      const { operatorCommand } = await import("./operator-command.ts");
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
    .option("--vm <vm>", "the VM, if there are several")
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (host, { damaged, ...options }) => {
      const { operatorCommand } = await import("./operator-command.ts");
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
      const { vmCommand } = await import("./operator-command.ts");
      end(await vmCommand(vm, { operator: "migrate" }, options, shell));
    });
}

function addLevel(program: Command, shell: Shell, end: End): void {
  program
    .command("level")
    .description("Change a VM's level; to or from 1 restarts it.")
    .argument("<vm>", "VM name, as shown by faultline status")
    .argument("<level>", "1: pool; 2: mirrored disk; 3: lockstep", parseLevel)
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (vm, level, options) => {
      const { levelCommand } = await import("./operator-command.ts");
      end(await levelCommand(vm, level, options, shell));
    });
}

function addDrain(program: Command, shell: Shell, end: End): void {
  program
    .command("drain")
    .description("Move the VMs off a host and take the host out of the pair.")
    .argument("<host>")
    .option("--vm <vm>", "only this VM (default: all)")
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (host, options) => {
      const { operatorCommand } = await import("./operator-command.ts");
      end(await operatorCommand({ operator: "drain" }, { ...options, host }, shell));
    });
}

function addUndrain(program: Command, shell: Shell, end: End): void {
  program
    .command("undrain")
    .description("Return a drained host to the pair and resync it.")
    .argument("<host>")
    .option("--vm <vm>", "only this VM (default: all)")
    .option(...CLUSTER)
    .option(...OUT)
    .option(...JSON_ONLY)
    .action(async (host, options) => {
      const { operatorCommand } = await import("./operator-command.ts");
      end(await operatorCommand({ operator: "undrain" }, { ...options, host }, shell));
    });
}

function addProtectCommands(program: Command, shell: Shell, end: End): void {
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
      const { protectCommand } = await import("./operator-command.ts");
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
